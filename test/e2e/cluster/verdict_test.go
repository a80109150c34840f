//go:build e2e

package cluster

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"sync"
	"time"

	"kaasd/internal/admin"
	"kaasd/test/harness"
)

// namedWithin is how soon the verdict must name a fault.
const namedWithin = 15 * time.Second

func getJSON(address, path string, v any) error {
	client := http.Client{Timeout: 5 * time.Second}
	resp, err := client.Get("http://" + address + path)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return json.NewDecoder(resp.Body).Decode(v)
}

// verdictOf returns "" if the broker does not respond, or runs a release without a verdict.
func verdictOf(address string) string {
	var h admin.Health
	_ = getJSON(address, admin.HealthPath, &h)
	return h.Text
}

// awaitVerdict fails unless a broker's verdict matches within namedWithin.
func (s *scenario) awaitVerdict(n *harness.Node, pattern string, args ...any) {
	s.t.Helper()
	want := regexp.MustCompile(fmt.Sprintf(pattern, args...))
	for deadline := time.Now().Add(namedWithin); ; time.Sleep(200 * time.Millisecond) {
		got := verdictOf(n.HTTP)
		if want.MatchString(got) {
			return
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("broker %d: got the verdict %q after %v, want %s", n.ID, got, namedWithin, want)
		}
	}
}

// watchVerdict fails the test if one of the present brokers names a fault before stop is called.
func (s *scenario) watchVerdict() (stop func()) {
	t, done := s.t, make(chan struct{})
	var watchers sync.WaitGroup
	for _, n := range s.Nodes {
		address := n.HTTP
		watchers.Go(func() {
			for tick := time.Tick(250 * time.Millisecond); ; {
				if got := verdictOf(address); got != "" && got != "healthy" {
					t.Errorf("broker %d: got the verdict %q, want healthy", n.ID, got)
					return
				}
				select {
				case <-done:
					return
				case <-tick:
				}
			}
		})
	}
	return func() {
		close(done)
		watchers.Wait()
	}
}
