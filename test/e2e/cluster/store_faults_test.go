//go:build e2e

package cluster

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"time"

	"kaasd/test/harness"
)

// heldRequests are requests to the store that wait in the proxies.
type heldRequests struct {
	arrived chan *harness.Node // receives the sender of the first one
	release func()             // passes them on; may be called repeatedly
}

func holdRequests(match func(*http.Request) bool, nodes ...*harness.Node) heldRequests {
	released := make(chan struct{})
	h := heldRequests{arrived: make(chan *harness.Node, 1), release: sync.OnceFunc(func() { close(released) })}
	for _, n := range nodes {
		n.Store.Intercept(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if match(r) {
				select {
				case h.arrived <- n:
				default:
				}
				<-released
			}
			store.ServeHTTP(w, r)
		})
	}
	return h
}

func isWAL(r *http.Request) bool { return strings.Contains(r.URL.Path, "/wal/") }

// isWALUploadOf matches the uploads of WAL objects that contain text.
func isWALUploadOf(text string) func(*http.Request) bool {
	return func(r *http.Request) bool {
		body, _ := io.ReadAll(r.Body) // it is in memory
		r.Body = io.NopCloser(bytes.NewReader(body))
		return r.Method == http.MethodPut && isWAL(r) && bytes.Contains(body, []byte(text))
	}
}

// isRecordUpload matches no heartbeat or metadata.
func isRecordUpload(r *http.Request) bool {
	return isArchiveUpload(r) || (r.Method == http.MethodPut && isWAL(r))
}

// refuseRequests replaces the brokers' interceptors.
func refuseRequests(match func(*http.Request) bool, nodes ...*harness.Node) (allow func()) {
	for _, n := range nodes {
		n.Store.Intercept(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if match(r) {
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			store.ServeHTTP(w, r)
		})
	}
	return func() {
		for _, n := range nodes {
			n.Store.Intercept(nil)
		}
	}
}

func failUploads(s *scenario) {
	victim, others := s.pick()
	allow := refuseRequests(func(r *http.Request) bool { return r.Method == http.MethodPut }, victim)
	s.awaitVerdict(victim, "on broker %d: .*bucket", victim.ID)
	s.awaitServing(others)
	allow()
}

func killStore(s *scenario) {
	observer, _ := s.pick()
	p := s.probeOn(observer)
	s.MinIO.Kill()
	s.awaitVerdict(observer, "^writes have stalled .* on brokers 1 to 3: cannot reach the bucket")
	s.wantNoAck(p.produce(tooLargeToCopy("while the store is down"), time.Second))
	s.sleepUpTo(3 * s.lease)
	s.must(s.MinIO.Start())
}

// slowUploads stays below the time after which commits count as stalled.
func slowUploads(s *scenario) {
	for _, n := range s.Nodes {
		n.Store.Intercept(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if r.Method == http.MethodPut {
				time.Sleep(time.Second)
			}
			store.ServeHTTP(w, r)
		})
	}
	time.Sleep(5 * time.Second)
	for _, n := range s.Nodes {
		n.Store.Intercept(nil)
	}
}

func pauseStore(s *scenario) {
	s.MinIO.Pause()
	s.sleepUpTo(3 * s.lease)
	s.MinIO.Resume()
}

// disturbStore runs a failover on an unreliable store.
func disturbStore(s *scenario) {
	for _, n := range s.Nodes {
		n.Store.Intercept(serveUnreliably)
	}
	s.load.AwaitProgress(s.t)
	victim, others := s.pick()
	victim.Kill()
	s.awaitServing(others)
	for _, n := range s.Nodes {
		n.Store.Intercept(nil)
	}
	s.must(victim.Start())
}

func serveUnreliably(w http.ResponseWriter, r *http.Request, store http.Handler) {
	switch rand.N(20) {
	case 0: // rejected
		w.WriteHeader(http.StatusServiceUnavailable)
	case 1: // applied, but the response is lost
		store.ServeHTTP(httptest.NewRecorder(), r)
		panic(http.ErrAbortHandler)
	case 2: // applied after the broker saw it fail
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			conn.Close()
		}
		time.Sleep(rand.N(2 * time.Second))
		store.ServeHTTP(httptest.NewRecorder(), r)
	case 3: // overtaken by later requests
		time.Sleep(rand.N(300 * time.Millisecond))
		fallthrough
	default:
		store.ServeHTTP(w, r)
	}
}
