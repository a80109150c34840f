package integration

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"kaasd/internal/admin"
	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/config"
	"kaasd/internal/kafka"
)

func TestHTTPRoutes(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	for _, c := range []struct {
		method, path string
		status       int
		wantText     string
	}{
		{"GET", "/", 200, "/v1/quotas"},
		{"GET", "/livez", 200, ""},
		{"GET", "/healthz", 200, ""},
		{"GET", "/readyz", 200, ""},
		{"GET", "/readyz?verbose", 200, "storage"},
		{"GET", "/metrics", 200, "kaasd_ready 1"},
		{"GET", "/v1/status", 200, `"quota_model":"user"`},
		{"GET", "/v1/quotas", 200, `"entities":[]`},
		{"GET", "/v1/quotas?limit=0", 400, `limit="0"`},
		{"GET", "/v1/quotas?throttled=perhaps", 400, `throttled="perhaps"`},
		{"GET", "/v1/quotas?usr=a", 400, "usr"},
		{"GET", "/v1/quotas/resolve?user=alice&client_id=c", 200, `"user":"alice"`},
		{"GET", "/nowhere", 404, "/v1/status"},
		{"GET", "/debug/pprof/", 404, ""},
		{"GET", "/-/reload", 405, "POST"},
		{"POST", "/-/reload", 403, "http.enable.lifecycle"},
		{"POST", "/v1/quotas", 405, "GET"},
		{"DELETE", "/metrics", 405, "GET"},
		{"HEAD", "/readyz", 200, ""},
	} {
		t.Run(c.method+" "+c.path, func(t *testing.T) {
			status, header, body := httpRequest(t, b, c.method, c.path)
			if status != c.status || !strings.Contains(body, c.wantText) {
				t.Errorf("got %d %q, want %d and %q in it", status, body, c.status, c.wantText)
			}
			if got := header.Get("Cache-Control"); got != "no-store" {
				t.Errorf("Cache-Control is %q", got)
			}
			if c.method == "HEAD" && body != "" {
				t.Errorf("HEAD has a body: %q", body)
			}
		})
	}
}

func TestHTTPOnLoopbackRejectsTheNameOfAWebSite(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, func(c *broker.Config) { c.Listeners[0].Host = "kafka.example" })
	for host, want := range map[string]int{"localhost:9404": 200, "kafka.example:9404": 200, "pages.example:9404": 403} {
		req, err := http.NewRequest(http.MethodGet, "http://"+b.HTTP+"/v1/users", nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Host = host
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("Host %s: got %s, want %d", host, resp.Status, want)
		}
	}
}

func TestStatusEndpoint(t *testing.T) {
	t.Parallel()
	b, path := startWithCredentials(t, fileQuota(`"producerMaxByteRatePerBroker":1234`))
	p := dial(t, b.Plain)
	p.mustProduce("t", batch(1000))
	s := getJSON[admin.Status](t, b, "/v1/status")
	if s.ClusterID != b.ClusterID() || s.NodeID != 1 || s.QuotaModel != "user" || s.Data.Dir != config.InMemory || s.Data.SizeBytes < 1000 {
		t.Errorf("got %+v", s)
	}
	if s.Counts != (admin.Counts{Connections: 2, Topics: 1, Partitions: 1, Quotas: 1}) {
		t.Errorf("counts %+v", s.Counts)
	}
	if len(s.Listeners) != 2 || s.Listeners[0].Advertised != b.Plain || s.Listeners[1].Address != b.SASL || s.Listeners[1].Protocol != "SASL_PLAINTEXT" {
		t.Errorf("listeners %+v", s.Listeners)
	}
	if c := s.Credentials; c.File != path || c.Users != 2 || len(c.SHA256) != 64 || c.LastGood == nil || c.Error != "" {
		t.Errorf("credentials %+v", c)
	}
	for _, at := range []time.Time{s.Started, *s.Credentials.LastGood, *s.Credentials.LastTry} {
		if _, offset := at.Zone(); offset != 0 || time.Since(at) < 0 {
			t.Errorf("started %v, read credentials %v", s.Started, *s.Credentials.LastGood)
		}
	}
}

func TestQuotaEndpoints(t *testing.T) {
	t.Parallel()
	b, _ := startWithCredentials(t, fileQuota(`"producerMaxByteRatePerBroker":100`))
	p := dial(t, b.Plain)
	p.alter("carol", set(kafka.ConsumerByteRate, 7), set(kafka.RequestPercentage, 50))
	throttle := dialAs(t, b.SASL, "alice", "a-secret").exceedQuota("t")
	awaitMuted(t, b, "produce", 1)

	all := getJSON[admin.Quotas](t, b, "/v1/quotas")
	if len(all.Entities) != 2 || all.WindowSeconds <= 0 || all.AsOf.IsZero() {
		t.Fatalf("got %+v", all)
	}
	for path, want := range map[string]string{"/v1/quotas?user=alice": "alice", "/v1/quotas?throttled=true": "alice", "/v1/quotas?user=carol&limit=1": "carol"} {
		if got := getJSON[admin.Quotas](t, b, path).Entities; len(got) != 1 || deref(got[0].Entity.User) != want {
			t.Errorf("%s: %+v", path, got)
		}
	}
	if got := getJSON[admin.Quotas](t, b, "/v1/quotas?user=nobody").Entities; len(got) != 0 {
		t.Errorf("unknown user: got %+v, want no entities", got)
	}
	alice := getJSON[admin.Quotas](t, b, "/v1/quotas?user=alice").Entities[0]
	produce := alice.Quotas["produce"]
	if alice.Level != "user" || alice.MutedConnections != 1 || produce.Source != "base" || produce.ThrottledRequests != 1 || produce.LastThrottleMs != throttle.Milliseconds() {
		t.Errorf("alice: %+v", alice)
	}
	if produce.Limit == nil || *produce.Limit != 100 || produce.Debt < 90_000 || produce.Unit != "bytes/s" || produce.LastThrottledAt == nil {
		t.Errorf("produce quota of alice: %+v", produce)
	}

	p.alter("alice", set(kafka.ProducerByteRate, 200))
	for _, q := range getJSON[admin.Resolution](t, b, "/v1/quotas/resolve?user=alice&client_id=c").Quotas {
		switch {
		case q.Quota == "produce" && (q.Limit == nil || *q.Limit != 200 || q.Source != "override" || q.Level != "user" || len(q.Hidden) != 1):
			t.Errorf("produce is resolved as %+v", q)
		case q.Quota != "produce" && q.Limit != nil:
			t.Errorf("%s is resolved as %+v", q.Quota, q)
		}
	}
}

// POST /-/reload waits for the reload and reports its result.
func TestReloadEndpoint(t *testing.T) {
	t.Parallel()
	b, path := startWithCredentials(t, credentials(t, alice), func(c *broker.Config) { c.HTTP.Lifecycle, c.HTTP.Pprof = true, true })
	replaceFile(t, path, credentials(t, alice, bob))
	if status, _, body := httpRequest(t, b, "POST", "/-/reload"); status != http.StatusOK || body == "" {
		t.Errorf("got %d %q", status, body)
	}
	dialAs(t, b.SASL, "bob", "b-secret")
	replaceFile(t, path, "{}")
	status, _, body := httpRequest(t, b, "POST", "/-/reload")
	if status != http.StatusUnprocessableEntity || !strings.Contains(body, "users") {
		t.Errorf("got %d %q", status, body)
	}
	if got := getJSON[admin.Status](t, b, "/v1/status").Credentials.Error; !strings.Contains(got, "users") {
		t.Errorf("credentials error in /v1/status = %q, want it to mention users", got)
	}
	if status, body := httpGet(t, b, "/readyz?verbose"); status != http.StatusOK || !strings.Contains(body, "credentials") {
		t.Errorf("/readyz?verbose: %d %q", status, body)
	}
	dialAs(t, b.SASL, "bob", "b-secret")
	if status, _ := httpGet(t, b, "/debug/pprof/"); status != http.StatusOK {
		t.Errorf("/debug/pprof/ = %d, want 200", status)
	}
}

// At http.max.connections, a new connection evicts an idle one.
func TestHTTPConnectionLimit(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, func(c *broker.Config) { c.HTTP.MaxConnections = 1 })
	get := func() (net.Conn, *bufio.Reader) {
		t.Helper()
		nc, err := net.Dial("tcp", b.HTTP)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { nc.Close() })
		if err := nc.SetDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		io.WriteString(nc, "GET /livez HTTP/1.1\r\nHost: a\r\n\r\n")
		in := bufio.NewReader(nc)
		resp, err := http.ReadResponse(in, nil)
		if err != nil {
			t.Fatal(err)
		}
		io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
		return nc, in
	}
	_, first := get()
	get()
	if _, err := first.ReadByte(); err != io.EOF {
		t.Errorf("the first connection is still open: %v", err)
	}
}
