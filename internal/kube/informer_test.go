package kube

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"sync/atomic"
	"testing"
	"time"
)

// streamingAPI sends lists as watches, which is the default of client-go. The test writes each watch's events.
type streamingAPI struct {
	watches                map[string]chan chan<- string // by resource
	files, passwordSecrets atomic.Int32                  // created
}

func (a *streamingAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	switch {
	case r.URL.Path == "/apis/example.io":
		fmt.Fprint(w, `{"versions":[{"version":"v1"}],"preferredVersion":{"version":"v1"}}`)
	case r.Method == http.MethodPost:
		var created secret
		if json.NewDecoder(r.Body).Decode(&created) == nil && created.Name == "credentials" {
			a.files.Add(1)
		} else {
			a.passwordSecrets.Add(1)
		}
	case r.Method == http.MethodPatch: // a status
	case r.URL.Query().Has("sendInitialEvents"):
		a.stream(w, r)
	case r.URL.Path == "/apis/example.io/v1/namespaces/n/kafkausers": // discovery
		fmt.Fprint(w, `{"apiVersion":"example.io/v1","kind":"KafkaUserList"}`)
	default:
		w.WriteHeader(http.StatusNotFound)
	}
}

func (a *streamingAPI) stream(w http.ResponseWriter, r *http.Request) {
	events := make(chan string, 2)
	offer := a.watches[path.Base(r.URL.Path)]
	for http.NewResponseController(w).Flush() == nil {
		select {
		case offer <- events:
			offer = nil
		case event := <-events:
			fmt.Fprintln(w, event)
		case <-r.Context().Done():
			return
		}
	}
}

func TestNothingIsWrittenDuringAStreamedList(t *testing.T) {
	t.Parallel()
	const (
		userType   = `"apiVersion":"example.io/v1","kind":"KafkaUser"`
		secretType = `"apiVersion":"v1","kind":"Secret"`
		alice      = `{"type":"ADDED","object":{%s,"metadata":{"name":"alice","resourceVersion":"1"},%s}}`
		endOfList  = `{"type":"BOOKMARK","object":{%s,"metadata":{"resourceVersion":"2","annotations":{"k8s.io/initial-events-end":"true"}}}}`
		expired    = `{"type":"ERROR","object":{"apiVersion":"v1","kind":"Status","status":"Failure","reason":"Expired","code":410}}`
	)
	api := &streamingAPI{watches: map[string]chan chan<- string{"kafkausers": make(chan chan<- string), "secrets": make(chan chan<- string)}}
	s, await := runSyncer(t, api)
	users, secrets := <-api.watches["kafkausers"], <-api.watches["secrets"]
	users <- fmt.Sprintf(alice, userType, `"spec":{"authentication":{"type":"scram-sha-512"}}`)
	users <- fmt.Sprintf(endOfList, userType)
	secrets <- fmt.Sprintf(alice, secretType, `"data":{"password":"c2VjcmV0"}`)
	secrets <- fmt.Sprintf(endOfList, secretType)
	await("the first file", func() bool { return s.Ready() == nil })

	// Both objects are deleted while there is no watch.
	users <- expired
	secrets <- expired
	users, secrets = <-api.watches["kafkausers"], <-api.watches["secrets"]
	secrets <- fmt.Sprintf(endOfList, secretType)
	await("the list of Secrets", s.secretWatch.open)
	time.Sleep(10 * batchDelay) // time for a wrong pass

	files := api.files.Load()
	users <- fmt.Sprintf(endOfList, userType)
	// The file never reaches the cache, so each pass creates it. The second has the first one's tasks behind it.
	await("a pass after the list", func() bool { return api.files.Load() > files })
	s.wake()
	await("another pass", func() bool { return api.files.Load() > files+1 })
	if got := api.passwordSecrets.Load(); got > 0 {
		t.Errorf("got %d new Secrets for a deleted user, want none", got)
	}
}
