//go:build e2e

package container

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/test/harness"
	"kaasd/test/harness/container"
)

// largeState is a broker in memoryLimit whose state comes from one file.
type largeState struct {
	*harness.Broker
	t         *testing.T
	container *container.Container
	file      string
}

func runWithFile(t *testing.T, flag, content string) *largeState {
	s := &largeState{t: t, file: filepath.Join(t.TempDir(), "file")}
	s.write(content)
	s.container = container.NewNode(t).Reserve().Add(container.Options{Memory: memoryLimit, Processors: largeNode})
	s.Broker = s.container.RunBroker(harness.Binary(t), flag, s.file, "--http-enable-lifecycle")
	return s
}

func (s *largeState) write(content string) {
	harness.Must(s.t, os.WriteFile(s.file+".new", []byte(content), 0o600))
	harness.Must(s.t, os.Rename(s.file+".new", s.file))
}

// reload returns the broker's answer to a new content.
func (s *largeState) reload(content string) string {
	s.write(content)
	resp, err := http.Post("http://"+s.HTTP+"/-/reload", "", nil)
	s.check(err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	s.check(err)
	return string(text)
}

func (s *largeState) check(err error) {
	s.t.Helper()
	if s.container.Stats().Kills > 0 {
		s.t.Fatal("the kernel killed the broker for lack of memory")
	}
	harness.Must(s.t, err)
}

// get returns a client that requires at least the given bytes from an HTTP endpoint.
func (s *largeState) get(target string, least int64) func() error {
	return func() error {
		resp, err := http.Get("http://" + s.HTTP + target)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		n, err := io.Copy(io.Discard, resp.Body)
		if err != nil || resp.StatusCode != http.StatusOK || n < least {
			return fmt.Errorf("%s: got %s, %d bytes and the error %v, want at least %d bytes", target, resp.Status, n, err, least)
		}
		return nil
	}
}

// atOnce runs n of each client, and logs how long the endpoints of ordinary clients take meanwhile.
func (s *largeState) atOnce(n int, clients ...func() error) {
	s.t.Helper()
	errs := make([]error, n*len(clients))
	var running sync.WaitGroup
	for i := range errs {
		running.Go(func() { errs[i] = clients[i%len(clients)]() })
	}
	done := make(chan struct{})
	go func() {
		running.Wait()
		close(done)
	}()
	start := time.Now()
	slowest := map[string]time.Duration{}
	var ordinaryErr error
	for finished := false; !finished; {
		for _, target := range []string{"/readyz", "/metrics", "/v1/usage", "/v1/quotas?user=user-1"} {
			began := time.Now()
			ordinaryErr = errors.Join(ordinaryErr, s.get(target, 1)())
			slowest[target] = max(slowest[target], time.Since(began).Round(time.Millisecond))
		}
		select {
		case <-done:
			finished = true
		case <-time.After(200 * time.Millisecond):
		}
	}
	s.t.Logf("%v, %d MiB held at most; slowest: %v", time.Since(start).Round(time.Millisecond), s.container.Stats().PeakHeld/mib, slowest)
	s.check(errors.Join(append(errs, ordinaryErr)...))
}

func TestListingsOfManyUsersWaitForMemory(t *testing.T) {
	const users = 50_000
	entries := make([]string, users)
	key := strings.Repeat("A", 86) + "=="
	for i := range entries {
		entries[i] = fmt.Sprintf(`{"username":"user-%d","authType":"scram-sha-512",`+
			`"scram":{"salt":"c2FsdA==","storedKey":%q,"serverKey":%[2]q,"iterations":4096},`+
			`"quotas":{"producerMaxByteRatePerBroker":1048576,"consumerMaxByteRatePerBroker":1048576}}`, i, key)
	}
	run := func(t *testing.T) *largeState {
		return runWithFile(t, "--credentials-file", `{"users":[`+strings.Join(entries, ",")+`]}`)
	}
	describe := func(s *largeState, req func() kmsg.Request, bytesPerUser int) func() error {
		return func() error {
			conn, err := harness.Dial(s.Address, 5*time.Minute)
			if err != nil {
				return err
			}
			defer conn.Close()
			if err := conn.Send(req()); err != nil {
				return err
			}
			if frame, err := conn.ReceiveFrame(); err != nil || len(frame) < users*bytesPerUser {
				return fmt.Errorf("got %d bytes and the error %v, want at least %d", len(frame), err, users*bytesPerUser)
			}
			return nil
		}
	}

	t.Run("kafka", func(t *testing.T) {
		s := run(t)
		s.atOnce(40, describe(s, func() kmsg.Request { return kmsg.NewPtrDescribeClientQuotasRequest() }, 80))
		s.atOnce(40, describe(s, func() kmsg.Request { return kmsg.NewPtrDescribeUserSCRAMCredentialsRequest() }, 20))
	})
	t.Run("http", func(t *testing.T) {
		s := run(t)
		s.atOnce(10, s.get("/v1/quotas", users*200))
		s.atOnce(4, s.get("/v1/quotas", users*200), s.get("/v1/users", users*100), s.get("/v1/users?limit=1", 1))
	})
}

func TestLargePolicyIsAppliedOrRejected(t *testing.T) {
	pools := func(prefix string, n int) string {
		text := []byte("version: 1\npools:\n")
		for i := range n {
			text = fmt.Appendf(text, "- {name: %s%d, users: ['u%[2]d-*'], produce: 1000000}\n", prefix, i)
		}
		return string(text)
	}
	s := runWithFile(t, "--quota-policy-file", pools("p", 1))
	answer := s.reload(pools("p", 40_000))
	s.check(s.get("/metrics", 1)())
	if !strings.Contains(answer, "memory.limit of 256 MiB") {
		t.Errorf("40,000 pools: got %q, want the limit", answer)
	}

	const largest = 14_000                      // about the most that the broker accepts
	for _, prefix := range []string{"p", "q"} { // the second file shares no pool with the first
		s.reload(pools(prefix, largest))
		s.atOnce(4, s.get("/metrics", largest*500), s.get("/v1/policy", largest*300), s.get("/v1/tenants", 1))
	}
}
