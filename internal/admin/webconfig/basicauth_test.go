package webconfig

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/auth"
)

func TestBasicAuth(t *testing.T) {
	g := mustOpen(t, configFile(t, "basic_auth_users:\n"+hashed(t, "prom", "right")), zap.NewNop())
	for _, c := range []struct {
		method, target, user, password string
		want                           int
	}{
		{"GET", "/metrics", "", "", 401},
		{"GET", "/metrics", "prom", "wrong", 401},
		{"GET", "/metrics", "prom", "", 401},
		{"GET", "/metrics", "other", "right", 401},
		{"GET", "/metrics", "prom", "right", 200},
		{"GET", "/metrics", "prom", "right", 200},
		{"GET", "/", "", "", 401},
		{"GET", "/nowhere", "", "", 401},
		{"POST", "/-/reload", "", "", 401},
		{"POST", "/-/reload", "prom", "right", 200},
		{"GET", "/readyz", "", "", 200},
		{"HEAD", "/livez", "", "", 200},
		{"GET", "/healthz", "", "", 200},
		{"GET", "/readyz?verbose", "", "", 401},
		{"POST", "/readyz", "", "", 401},
		{"GET", "/readyz/", "", "", 401},
	} {
		w := request(g, c.method, c.target, c.user, c.password)
		if w.Code != c.want {
			t.Errorf("%s %s as %q: got %d, want %d", c.method, c.target, c.user, w.Code, c.want)
		}
		if why := map[bool]string{true: "authentication required\n", false: "invalid username or password\n"}[c.user == ""]; c.want == 401 && w.Body.String() != why {
			t.Errorf("%s %s as %q: %s", c.method, c.target, c.user, w.Body)
		}
		if asks := w.Header().Get("WWW-Authenticate") != ""; asks != (c.want == 401) {
			t.Errorf("%s %s as %q asks for a password: %v", c.method, c.target, c.user, asks)
		}
	}
	if g.TLS() {
		t.Error("TLS is enabled")
	}
}

// In real time, a slow machine would earn new attempts while it hashes.
func TestFailedLoginsAreLimited(t *testing.T) { synctest.Test(t, failedLoginsAreLimited) }

func failedLoginsAreLimited(t *testing.T) {
	core, lines := observer.New(zap.DebugLevel)
	g := mustOpen(t, configFile(t, "basic_auth_users:\n"+hashed(t, "prom", "right")+hashed(t, "other", "right")), zap.New(core))
	for range 20 {
		if w := request(g, "GET", "/", "prom", "hunter2"); w.Code != 401 {
			t.Fatalf("got %d", w.Code)
		}
	}
	request(g, "GET", "/", "hunter2", "x")
	if w := request(g, "GET", "/", "prom", "right"); w.Code != 429 || w.Header().Get("Retry-After") == "" {
		t.Errorf("after twenty failures: %d", w.Code)
	}
	if w := request(g, "GET", "/", "other", "right"); w.Code != 200 {
		t.Errorf("another user: %d", w.Code)
	}
	logged := lines.FilterMessage("http login failed").All()
	if len(logged) != 1 || logged[0].ContextMap()["user"] != "prom" {
		t.Errorf("logged %v", logged)
	}
	for _, line := range lines.All() {
		if strings.Contains(fmt.Sprint(line.Message, line.ContextMap()), "hunter2") {
			t.Errorf("a password was logged: %v", line)
		}
	}
}

// Clients behind a load balancer share an address.
func TestRecentUserBypassesAddressLimit(t *testing.T) {
	g := mustOpen(t, configFile(t, "basic_auth_users:\n"+hashed(t, "prom", "right")+hashed(t, "other", "right")), zap.NewNop())
	if w := request(g, "GET", "/metrics", "prom", "right"); w.Code != 200 {
		t.Fatalf("got %d", w.Code)
	}
	for i := range auth.DefaultFailuresPerIP {
		if wait, _, _ := g.limiter.Fail("192.0.2.1", fmt.Sprintf("u%d", i), time.Now()); wait != 0 {
			t.Fatalf("failure %d is rate-limited", i)
		}
	}
	g.hashing <- struct{}{} // any bcrypt run would now block
	for range 3 {
		if w := request(g, "GET", "/metrics", "prom", "right"); w.Code != 200 {
			t.Errorf("recent user: got %d, want 200", w.Code)
		}
	}
	for name, password := range map[string]string{"other": "right", "prom": "wrong", "nobody": "wrong"} {
		if w := request(g, "GET", "/metrics", name, password); w.Code != 429 || w.Header().Get("Retry-After") != "1" {
			t.Errorf("%s: %d, %v", name, w.Code, w.Header())
		}
	}
	for range 20 {
		request(g, "GET", "/metrics", "nobody", "wrong")
	}
	if later := time.Now().Add(time.Second); g.limiter.AddressWait("192.0.2.1", later) != 0 || g.limiter.Wait("192.0.2.1", "nobody", later) == 0 {
		t.Error("rate-limited attempts must count against the name and not the address")
	}
}

func TestAuthenticatedConnectionBypassesLimit(t *testing.T) {
	for _, again := range []bool{false, true} {
		g := mustOpen(t, configFile(t, "basic_auth_users:\n"+hashed(t, "prom", "right")), zap.NewNop())
		address := serving(t, g)
		scraper := &http.Client{Transport: &http.Transport{DisableKeepAlives: !again}}
		defer scraper.CloseIdleConnections()
		for _, want := range []int{200, map[bool]int{true: 200, false: 429}[again]} {
			r, err := http.NewRequest("GET", "http://"+address+"/metrics", nil)
			if err != nil {
				t.Fatal(err)
			}
			r.SetBasicAuth("prom", "right")
			resp, err := scraper.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			io.Copy(io.Discard, resp.Body)
			if resp.Body.Close(); resp.StatusCode != want {
				t.Errorf("over one connection %v: got %d, want %d", again, resp.StatusCode, want)
			}
			for range 20 {
				g.limiter.Fail("127.0.0.1", "prom", time.Now().Add(time.Hour)) // in the future, so that the failures do not decay
			}
		}
	}
}

func TestCachedPasswordDoesNotBypassLimit(t *testing.T) {
	g := mustOpen(t, configFile(t, "basic_auth_users:\n"+hashed(t, "prom", "right")), zap.NewNop())
	s := handler(g)
	scrape := ConnContext(context.Background(), nil)
	ask := func(ctx context.Context, password string, want int) {
		t.Helper()
		r := httptest.NewRequest("GET", "/metrics", nil).WithContext(ctx)
		r.SetBasicAuth("prom", password)
		w := httptest.NewRecorder()
		if s.ServeHTTP(w, r); w.Code != want {
			t.Errorf("%s: got %d, want %d", password, w.Code, want)
		}
	}
	ask(scrape, "right", 200)
	for range 20 {
		ask(ConnContext(context.Background(), nil), "wrong", 401)
	}
	ask(ConnContext(context.Background(), nil), "right", 429)
	ask(scrape, "right", 200)
	ask(scrape, "wrong", 429)
	ask(scrape, "right", 429) // the wrong password cleared the connection's state
}

func TestCredentialCacheIsBounded(t *testing.T) {
	g := mustOpen(t, configFile(t, "basic_auth_users:\n"+hashed(t, "prom", "right")), zap.NewNop())
	for range 2 {
		for i := range maxCached {
			g.addToCache([32]byte{byte(i)})
		}
	}
	for i := range maxCached {
		if !g.isCached([32]byte{byte(i)}) {
			t.Errorf("entry %d was evicted", i)
		}
	}
	if g.addToCache([32]byte{maxCached}); len(g.cache) > maxCached {
		t.Errorf("%d entries are cached", len(g.cache))
	}
}

func TestCanceledRequestIsNotAFailure(t *testing.T) {
	g := mustOpen(t, configFile(t, "basic_auth_users:\n"+hashed(t, "prom", "right")), zap.NewNop())
	s := handler(g)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	for _, busy := range []bool{true, false} {
		if busy {
			g.hashing <- struct{}{}
		}
		for range 2 * auth.DefaultFailuresPerIP {
			r := httptest.NewRequest("GET", "/metrics", nil).WithContext(ctx)
			r.SetBasicAuth("prom", "wrong")
			s.ServeHTTP(httptest.NewRecorder(), r)
		}
		if busy {
			<-g.hashing
		}
	}
	if w := request(g, "GET", "/metrics", "prom", "right"); w.Code != 200 {
		t.Errorf("got %d", w.Code)
	}
}

func TestQueuedAttemptsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := mustOpen(t, configFile(t, "basic_auth_users:\n"+hashed(t, "prom", "right")), zap.NewNop())
		g.hashing <- struct{}{}
		var all sync.WaitGroup
		var seen atomic.Int32
		for range 100 {
			all.Go(func() {
				if request(g, "GET", "/metrics", "prom", "wrong").Code == 401 {
					seen.Add(1)
				}
			})
		}
		synctest.Wait()
		<-g.hashing
		all.Wait()
		if got := seen.Load(); got != 20 {
			t.Errorf("%d passwords were verified, want 20", got)
		}
	})
}

func TestRevocationDuringVerification(t *testing.T) {
	for name, next := range map[string]string{
		"without the user":      hashed(t, "other", "right"),
		"with another password": hashed(t, "prom", "new"),
	} {
		t.Run(name, func(t *testing.T) {
			path := configFile(t, "basic_auth_users:\n"+hashed(t, "prom", "right"))
			g := mustOpen(t, path, zap.NewNop())
			synctest.Test(t, func(t *testing.T) {
				g.hashing = make(chan struct{}, 1)
				g.hashing <- struct{}{} // another verification is running
				status := make(chan int)
				go func() { status <- request(g, "GET", "/metrics", "prom", "right").Code }()
				synctest.Wait()
				put(t, path, "basic_auth_users:\n"+next)
				if _, err := reload(g, "watch"); err != nil {
					t.Fatal(err)
				}
				<-g.hashing
				if code := <-status; code != 401 {
					t.Errorf("got %d, want 401", code)
				}
			})
		})
	}
}
