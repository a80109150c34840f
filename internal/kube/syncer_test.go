package kube

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
)

// fakeAPI serves empty lists. Its group prefers v2, but has KafkaUsers only in v1.
type fakeAPI struct {
	allowUserWatch        atomic.Bool
	deniedWatches, writes atomic.Int32
}

func (f *fakeAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	list := map[string]string{
		"/apis/example.io/v1/namespaces/n/kafkausers": `{"apiVersion":"example.io/v1","kind":"KafkaUserList","metadata":{"resourceVersion":"1"}}`,
		"/api/v1/namespaces/n/secrets":                `{"apiVersion":"v1","kind":"SecretList","metadata":{"resourceVersion":"1"}}`,
	}[r.URL.Path]
	switch query := r.URL.Query(); {
	case r.URL.Path == "/apis/example.io":
		fmt.Fprint(w, `{"versions":[{"version":"v2"},{"version":"v1"}],"preferredVersion":{"version":"v2"}}`)
	case list == "":
		w.WriteHeader(http.StatusNotFound)
	case r.Method == http.MethodPost:
		f.writes.Add(1)
	case !query.Has("watch"):
		fmt.Fprint(w, list)
	case query.Has("sendInitialEvents"): // the client then lists instead
		w.WriteHeader(http.StatusBadRequest)
	case filepath.Base(r.URL.Path) == "kafkausers" && !f.allowUserWatch.Load():
		f.deniedWatches.Add(1)
		w.WriteHeader(http.StatusForbidden)
	default:
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}
}

// runSyncer runs a Syncer against api until the test ends. It also returns a function that waits for a condition.
func runSyncer(t *testing.T, api http.Handler) (s *Syncer, await func(what string, done func() bool)) {
	server := httptest.NewServer(api)
	t.Cleanup(server.Close)
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	text := fmt.Sprintf("clusters: [{name: a, cluster: {server: %q}}]\ncontexts: [{name: a, context: {cluster: a}}]\ncurrent-context: a\n", server.URL)
	if err := os.WriteFile(kubeconfig, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	o := Options{Kubeconfig: kubeconfig, Namespace: "n", APIGroup: "example.io", APIVersion: "v1beta2", Secret: "credentials"}
	s, err := New(o, zap.NewNop(), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	running.Go(func() { s.Run(ctx) })
	return s, func(what string, done func() bool) {
		t.Helper()
		for !done() {
			if !receive(ctx, time.After(10*time.Millisecond)) {
				t.Fatalf("timed out waiting for %s (%v)", what, s.Ready())
			}
		}
	}
}

func TestNothingIsWrittenWithoutAWatch(t *testing.T) {
	t.Parallel()
	var api fakeAPI
	s, await := runSyncer(t, &api)
	await("a second attempt to watch", func() bool { return api.deniedWatches.Load() >= 2 })
	if err := s.Ready(); err == nil || api.writes.Load() > 0 {
		t.Errorf("without a watch: got %d writes and the state %v, want none and an error", api.writes.Load(), err)
	}
	api.allowUserWatch.Store(true)
	await("readiness", func() bool { return s.Ready() == nil && api.writes.Load() > 0 })
}
