package admin

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"github.com/prometheus/common/expfmt"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/health"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/report"
)

// fakeDeps returns fixed data for every endpoint.
func fakeDeps() Deps {
	at := time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC)
	limit := 1048576.0
	client := "loadgen"
	return Deps{
		Health:  func() Health { return Health{Verdict: health.Combine(nil)} },
		Cluster: fakeCluster,
		Topics:  func() []Topic { return nil },
		Groups:  func() []Group { return nil },
		Usage:   func(time.Time, report.UsageFilter) report.Usage { return report.Usage{} },
		Policy:  func(time.Time) report.PolicyStatus { return report.PolicyStatus{} },
		Alive:   func() error { return nil },
		Checks:  func() []Check { return []Check{{Name: "listeners", OK: true}, {Name: "recovery", OK: true}} },
		Status: func() Status {
			return Status{Version: "0.3.0", Started: at, ClusterID: "c", NodeID: 1, QuotaModel: "user",
				Listeners:   []Listener{{"PLAINTEXT", "PLAINTEXT", "127.0.0.1:9092", "localhost:9092"}},
				Data:        Data{Dir: "./kaasd-data", SizeBytes: 42},
				Credentials: Credentials{File: "c.json", Users: 2, LastGood: &at},
				Counts:      Counts{Connections: 3, Topics: 1, Partitions: 8, Quotas: 2}}
		},
		Quotas: func(report.StatusFilter, time.Time) Quotas {
			return Quotas{AsOf: at, WindowSeconds: 11, Entities: []report.EntityStatus{{
				Entity: report.EntityName{ClientID: &client}, Level: "client-id", MutedConnections: 1,
				Quotas: map[string]report.QuotaStatus{"produce": {Limit: &limit, Source: "override", Unit: "bytes/s", Enforced: true, Rate: 1047552, Utilisation: 0.999, MutedConnections: 1, Requests: 20,
					ThrottledRequests: 14, ThrottleSeconds: 13.6, LastThrottleMs: 940, LastThrottledAt: &at}},
			}}}
		},
		ResolveShared: func(string, string) report.SharedResolution { return report.SharedResolution{} },
		Resolve: func(user, clientID string) []report.Resolution {
			return []report.Resolution{{Quota: "produce", Limit: &limit, Unit: "bytes/s", Level: "user", SharedBy: "all clients of " + user, Enforced: true, Hidden: []report.Value{}}}
		},
		ResolveAddress: func(ip string) ([]report.Resolution, error) {
			if ip == "nowhere" {
				return nil, kafka.Errorf(kafka.InvalidRequest, "%q is not an IP address", ip)
			}
			return []report.Resolution{{Quota: "connection", Unit: "connections/s", Level: "none", Enforced: true, Hidden: []report.Value{}}}, nil
		},
		Reload:  func(context.Context) (string, error) { return "credentials reloaded: 2 users", nil },
		Metrics: prometheus.NewRegistry(),
	}
}

func doRequest(t *testing.T, o Options, d Deps, method, target string) *http.Response {
	t.Helper()
	w := httptest.NewRecorder()
	New(o, d, zap.NewNop()).ServeHTTP(w, httptest.NewRequest(method, target, nil))
	return w.Result()
}

func body(t *testing.T, r *http.Response) string {
	t.Helper()
	b, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestEndpoints(t *testing.T) {
	modified := func(modify func(*Deps)) Deps { d := fakeDeps(); modify(&d); return d }
	unready := modified(func(d *Deps) {
		d.Checks = func() []Check {
			return []Check{{Name: "listeners", OK: true}, {Name: "recovery", Detail: "41 of 60 partitions"}, {Name: "credentials", Advisory: true, Detail: "line 3"}}
		}
	})
	full := modified(func(d *Deps) {
		d.Checks = func() []Check {
			return []Check{{Name: "storage", Advisory: true, State: "full", Detail: "writes are rejected"}}
		}
	})
	stale := modified(func(d *Deps) {
		d.Checks = func() []Check {
			return []Check{{Name: "listeners", OK: true}, {Name: "credentials", Advisory: true, Detail: "line 3"}}
		}
	})
	broken := modified(func(d *Deps) { d.Alive = func() error { return errors.New("fsync failed") } })
	bad := modified(func(d *Deps) {
		d.Reload = func(context.Context) (string, error) { return "", errors.New("line 14: users[1]") }
	})
	open := Options{Lifecycle: true, Pprof: true}
	tests := []struct {
		name, method, target string
		o                    Options
		deps                 Deps
		code                 int
		want                 string // a part of the body
	}{
		{"index", "GET", "/", Options{}, fakeDeps(), 200, "/v1/quotas/resolve"},
		{"index with the reload", "GET", "/", open, fakeDeps(), 200, "/-/reload"},
		{"live", "GET", "/livez", Options{}, fakeDeps(), 200, "ok\n"},
		{"healthz alias", "GET", "/healthz", Options{}, fakeDeps(), 200, "ok\n"},
		{"not live", "GET", "/livez", Options{}, broken, 500, "a restart is needed: fsync failed\n"},
		{"ready", "GET", "/readyz", Options{}, fakeDeps(), 200, "ready\n"},
		{"not ready", "GET", "/readyz", Options{}, unready, 503, "not ready: recovery 41 of 60 partitions\n"},
		{"verbose", "GET", "/readyz?verbose", Options{}, unready, 503, "listeners    ok\nrecovery     no    41 of 60 partitions\ncredentials  stale line 3\n"},
		{"full disk is ready", "GET", "/readyz?verbose", Options{}, full, 200, "ready\nstorage      full  writes are rejected\n"},
		{"stale credentials are ready", "GET", "/readyz", Options{}, stale, 200, "ready\n"},
		{"metrics", "GET", "/metrics", Options{}, fakeDeps(), 200, ""},
		{"POST to a GET endpoint", "POST", "/livez", Options{}, fakeDeps(), 405, "method POST is not allowed for /livez (use GET, HEAD)\n"},
		{"GET to a POST endpoint", "GET", "/-/reload", open, fakeDeps(), 405, "(use POST)"},
		{"reload off", "POST", "/-/reload", Options{}, fakeDeps(), 403, "http.enable.lifecycle"},
		{"reload", "POST", "/-/reload", open, fakeDeps(), 200, "credentials reloaded: 2 users\n"},
		{"reload of a bad file", "POST", "/-/reload", open, bad, 422, "line 14: users[1]\n"},
		{"pprof off", "GET", "/debug/pprof/", Options{}, fakeDeps(), 404, "/debug/pprof/ not found"},
		{"pprof", "GET", "/debug/pprof/", open, fakeDeps(), 200, "goroutine"},
		{"a profile", "GET", "/debug/pprof/goroutine?debug=1", open, fakeDeps(), 200, "goroutine profile"},
		{"cmdline is hidden", "GET", "/debug/pprof/cmdline", open, fakeDeps(), 404, "not served"},
		{"unknown", "GET", "/v1/nothing", Options{}, fakeDeps(), 404, "/v1/nothing not found; available endpoints:\n  /livez"},
		{"filter misspelt", "GET", "/v1/quotas?usr=a", Options{}, fakeDeps(), 400, `unknown parameter "usr"`},
		{"filter with a bad limit", "GET", "/v1/quotas?limit=0", Options{}, fakeDeps(), 400, `limit="0" must be a positive integer`},
		{"filter with a bad boolean", "GET", "/v1/quotas?throttled=2", Options{}, fakeDeps(), 400, `throttled="2" must be true or false`},
		{"unknown sort order", "GET", "/v1/quotas?sort=size", Options{}, fakeDeps(), 400, `sort="size" must be use, rate, throttle or user`},
		{"search without sort", "GET", "/v1/quotas?search=a", Options{}, fakeDeps(), 400, "requires sort"},
		{"control characters in JSON", "GET", "/v1/quotas/resolve?user=%1B%C2%9B%E2%80%AE", Options{}, fakeDeps(), 200, `"user":"\u001b\u009b\u202e"`},
		{"control characters in a path", "GET", "/%1B", Options{}, fakeDeps(), 404, "/%1B"},
		{"duplicate filter", "GET", "/v1/quotas?user=a&user=b", Options{}, fakeDeps(), 400, "duplicate parameter user\n"},
		{"filter badly escaped", "GET", "/v1/quotas?user=%zz", Options{}, fakeDeps(), 400, `invalid query string: invalid URL escape "%zz"`},
		{"resolve", "GET", "/v1/quotas/resolve?user=alice&client_id=b", Options{}, fakeDeps(), 200, `"shared_by":"all clients of alice"`},
		{"resolve without parameters", "GET", "/v1/quotas/resolve", Options{}, fakeDeps(), 400, "at least one of user, client_id and ip is required\n"},
		{"resolve misspelt", "GET", "/v1/quotas/resolve?client-id=b", Options{}, fakeDeps(), 400, `unknown parameter "client-id" (known: user, client_id, ip)`},
		{"resolve an invalid address", "GET", "/v1/quotas/resolve?ip=nowhere", Options{}, fakeDeps(), 400, "\"nowhere\" is not an IP address\n"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			r := doRequest(t, tt.o, tt.deps, tt.method, tt.target)
			if got := body(t, r); r.StatusCode != tt.code || !strings.Contains(got, tt.want) {
				t.Errorf("%s %s = %d %q, want %d with %q", tt.method, tt.target, r.StatusCode, got, tt.code, tt.want)
			}
			if got := r.Header.Get("Cache-Control"); got != "no-store" {
				t.Errorf("Cache-Control = %q", got)
			}
		})
	}
}

func TestQuotasDocument(t *testing.T) {
	want := `{"as_of":"2026-11-30T12:00:00Z","window_seconds":11,"entities":[{"entity":{"client_id":"loadgen"},"level":"client-id","muted_connections":1,` +
		`"quotas":{"produce":{"limit":1048576,"source":"override","unit":"bytes/s","enforced":true,"rate":1047552,"utilisation":0.999,"debt":0,` +
		`"muted_connections":1,"requests":20,"throttled_requests":14,"throttle_seconds":13.6,"last_throttle_ms":940,"last_throttled_at":"2026-11-30T12:00:00Z"}}}]}` + "\n"
	if diff := cmp.Diff(want, body(t, doRequest(t, Options{}, fakeDeps(), "GET", "/v1/quotas"))); diff != "" {
		t.Errorf("/v1/quotas (-want +got):\n%s", diff)
	}
}

func TestResolveDocument(t *testing.T) {
	tests := []struct{ query, want string }{
		{"user=alice&ip=::1", `{"user":"alice","ip":"::1","quotas":[` +
			`{"quota":"produce","limit":1048576,"unit":"bytes/s","level":"user","shared_by":"all clients of alice","enforced":true,"hidden":[]},` +
			`{"quota":"connection","limit":null,"unit":"connections/s","level":"none","enforced":true,"hidden":[]}]}`},
		{"ip=::1", `{"ip":"::1","quotas":[{"quota":"connection","limit":null,"unit":"connections/s","level":"none","enforced":true,"hidden":[]}]}`},
		{"client_id=", `{"user":"ANONYMOUS","client_id":"","quotas":[{"quota":"produce","limit":1048576,"unit":"bytes/s","level":"user","shared_by":"all clients of ANONYMOUS","enforced":true,"hidden":[]}]}`},
	}
	for _, tt := range tests {
		t.Run(tt.query, func(t *testing.T) {
			if diff := cmp.Diff(tt.want+"\n", body(t, doRequest(t, Options{}, fakeDeps(), "GET", "/v1/quotas/resolve?"+tt.query))); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestQuotasFilter(t *testing.T) {
	var got report.StatusFilter
	d := fakeDeps()
	d.Quotas = func(f report.StatusFilter, _ time.Time) Quotas { got = f; return Quotas{} }
	r := doRequest(t, Options{}, d, "GET", "/v1/quotas?user=CN%3Da%2CO%3Dx&client_id=&ip=::1&throttled=true&limit=5&sort=rate&search=a+b")
	if text := body(t, r); !strings.Contains(text, `"entities":[]`) {
		t.Errorf("no entities = %s, want an empty list", text)
	}
	user, client, address := "CN=a,O=x", "", "::1"
	if diff := cmp.Diff(report.StatusFilter{User: &user, ClientID: &client, IP: &address, Throttled: true, Limit: 5, Sort: report.ByRate, Search: "a b"}, got); diff != "" {
		t.Errorf("filter (-want +got):\n%s", diff)
	}
}

func TestStatusDocument(t *testing.T) {
	want := `{"version":"0.3.0","started":"2026-11-30T12:00:00Z","cluster_id":"c","node_id":1,"quota_model":"user",` +
		`"listeners":[{"name":"PLAINTEXT","protocol":"PLAINTEXT","address":"127.0.0.1:9092","advertised":"localhost:9092"}],` +
		`"data":{"dir":"./kaasd-data","size_bytes":42},` +
		`"credentials":{"file":"c.json","resolved":"","sha256":"","users":2,"last_good":"2026-11-30T12:00:00Z","last_try":null,"error":""},` +
		`"counts":{"connections":3,"topics":1,"partitions":8,"quotas":2,"inactive_quotas":0,"offline_logs":0},` +
		`"anonymous_admin":false}` + "\n"
	if diff := cmp.Diff(want, body(t, doRequest(t, Options{}, fakeDeps(), "GET", "/v1/status"))); diff != "" {
		t.Errorf("/v1/status (-want +got):\n%s", diff)
	}
}

func TestMetrics(t *testing.T) {
	reg := prometheus.NewRegistry()
	ready := false
	RegisterMetrics(reg, Build{Version: "0.3.0", Revision: "3f1c2d9"}, func() bool { return ready })
	d := fakeDeps()
	d.Metrics = reg
	if got := body(t, doRequest(t, Options{}, d, "GET", "/metrics")); !strings.Contains(got, "kaasd_ready 0\n") || !strings.Contains(got, `version="0.3.0"} 1`) {
		t.Errorf("metrics while not ready:\n%s", got)
	}
	ready = true
	if got := body(t, doRequest(t, Options{}, d, "GET", "/metrics")); !strings.Contains(got, "kaasd_ready 1\n") {
		t.Errorf("metrics while ready:\n%s", got)
	}
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	if problems, err := promlint.NewWithMetricFamilies(families).Lint(); err != nil || len(problems) > 0 {
		t.Errorf("lint: %v %v", problems, err)
	}
}

func TestOpenMetrics(t *testing.T) {
	w := httptest.NewRecorder()
	r := httptest.NewRequest("GET", "/metrics", nil)
	r.Header.Set("Accept", string(expfmt.NewFormat(expfmt.TypeOpenMetrics)))
	New(Options{}, fakeDeps(), zap.NewNop()).ServeHTTP(w, r)
	if got := w.Header().Get("Content-Type"); !strings.HasPrefix(got, "application/openmetrics-text") {
		t.Errorf("Content-Type = %q", got)
	}
}

func TestRun(t *testing.T) {
	s := New(Options{Listen: "127.0.0.1:0"}, fakeDeps(), zap.NewNop())
	if err := s.Listen(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	r, err := http.Head("http://" + s.Addr().String() + "/readyz")
	if err != nil {
		t.Fatal(err)
	}
	r.Body.Close()
	if r.StatusCode != 200 || r.ContentLength != 6 {
		t.Errorf("HEAD /readyz = %d, %d bytes", r.StatusCode, r.ContentLength)
	}
	cancel()
	if err := <-done; err != nil {
		t.Errorf("Run = %v", err)
	}
}

func TestPortInUse(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	err = New(Options{Listen: l.Addr().String()}, fakeDeps(), zap.NewNop()).Listen()
	if want := "http.listen: port " + port + " on 127.0.0.1 is in use"; err == nil || err.Error() != want {
		t.Errorf("Listen = %v, want %s", err, want)
	}
}

func TestEmptyAddressDisablesHTTP(t *testing.T) {
	s := New(Options{}, fakeDeps(), zap.NewNop())
	if err := s.Listen(); err != nil || s.Addr() != nil {
		t.Errorf("Listen = %v, Addr = %v", err, s.Addr())
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Run(ctx); err != nil {
		t.Errorf("Run = %v", err)
	}
}

func TestIndexOmitsDisabledEndpoints(t *testing.T) {
	body, err := io.ReadAll(doRequest(t, Options{}, fakeDeps(), "GET", "/").Body)
	if err != nil {
		t.Fatal(err)
	}
	for _, off := range []string{"/-/reload", "/debug/pprof/"} {
		if strings.Contains(string(body), off) {
			t.Errorf("%s is disabled but listed:\n%s", off, body)
		}
	}
}

// uncheckedCollector describes no metrics, so its errors surface at the scrape.
type uncheckedCollector func(chan<- prometheus.Metric)

func (uncheckedCollector) Describe(chan<- *prometheus.Desc)       {}
func (c uncheckedCollector) Collect(out chan<- prometheus.Metric) { c(out) }

func TestMetricsSurviveBrokenCollector(t *testing.T) {
	gauge := prometheus.NewGauge(prometheus.GaugeOpts{Name: "broken"})
	for name, broken := range map[string]uncheckedCollector{
		"duplicate series": func(out chan<- prometheus.Metric) { out <- gauge; out <- gauge },
		"panic":            func(chan<- prometheus.Metric) { panic("broken") },
	} {
		t.Run(name, func(t *testing.T) {
			reg := prometheus.NewRegistry()
			reg.MustRegister(broken)
			RegisterMetrics(reg, Build{}, func() bool { return true })
			core, logged := observer.New(zap.ErrorLevel)
			w := httptest.NewRecorder()
			New(Options{}, Deps{Metrics: reg}, zap.New(core)).ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
			if w.Code != 200 || !strings.Contains(w.Body.String(), "kaasd_ready 1") || logged.Len() != 1 {
				t.Errorf("got status %d and %d log lines, want 200 with kaasd_ready and 1 line:\n%s", w.Code, logged.Len(), w.Body)
			}
		})
	}
}
