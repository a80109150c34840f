package s3

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"path"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const poolSize = 10

// pipeStore serves a Bucket in virtual time. An object's name is the delay of the response.
type pipeStore struct {
	*Bucket
	dialed    atomic.Int64
	forgotten atomic.Int64 // this many of the first connections get no response
}

// withIdleConnections calls test in virtual time, with poolSize idle connections.
func withIdleConnections(t *testing.T, test func(*testing.T, *pipeStore)) {
	s := &pipeStore{Bucket: newTestBucket(t, respond(200, ""))}
	s.transport.CloseIdleConnections()
	synctest.Test(t, func(t *testing.T) {
		s.transport = newTransport(nil)
		defer s.transport.CloseIdleConnections()
		s.transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			go s.serve(server, s.dialed.Add(1))
			return client, nil
		}
		var burst sync.WaitGroup
		for range poolSize {
			burst.Go(func() { s.request(t, 10*time.Millisecond) })
		}
		burst.Wait()
		test(t, s)
	})
}

func (s *pipeStore) serve(c net.Conn, number int64) {
	defer c.Close()
	for reader := bufio.NewReader(c); ; {
		r, err := http.ReadRequest(reader)
		if err != nil {
			return
		}
		if number <= s.forgotten.Load() {
			_, _ = io.Copy(io.Discard, reader)
			return
		}
		delay, _ := time.ParseDuration(path.Base(r.URL.Path))
		time.Sleep(delay)
		fmt.Fprint(c, "HTTP/1.1 204 No Content\r\n\r\n")
	}
}

func (s *pipeStore) request(t *testing.T, delay time.Duration) {
	if err := s.Delete(t.Context(), delay.String()); err != nil {
		t.Error(err)
	}
}

func TestRepeatedRequestAvoidsForgottenConnections(t *testing.T) {
	withIdleConnections(t, func(t *testing.T, s *pipeStore) {
		s.observeWait(time.Minute) // one large upload
		s.forgotten.Store(poolSize)
		go s.Delete(t.Context(), "0s") // hangs until the test ends
		time.Sleep(time.Second)        // the WAL writer repeats an upload after this long
		s.request(t, 0)
	})
}

func TestOneSlowRequestKeepsIdleConnections(t *testing.T) {
	withIdleConnections(t, func(t *testing.T, s *pipeStore) {
		var requests sync.WaitGroup
		requests.Go(func() { s.request(t, 2*time.Second) })
		for range 20 {
			s.request(t, 100*time.Millisecond)
		}
		requests.Wait()
		for range poolSize {
			requests.Go(func() { s.request(t, 10*time.Millisecond) })
		}
		requests.Wait()
		if got := s.dialed.Load(); got != poolSize {
			t.Errorf("got %d connections, want %d", got, poolSize)
		}
	})
}

func TestSlowStoreKeepsItsConnection(t *testing.T) {
	withIdleConnections(t, func(t *testing.T, s *pipeStore) {
		for range 5 {
			s.request(t, 600*time.Millisecond)
		}
		before := s.dialed.Load()
		for range 20 {
			s.request(t, 600*time.Millisecond)
		}
		if got := s.dialed.Load() - before; got != 0 {
			t.Errorf("got %d new connections, want none", got)
		}
	})
}
