package top

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/admin"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

// samples returns two samples of one broker, two seconds apart.
func samples() (first, second sample) {
	at := time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC)
	name := func(s string) *string { return &s }
	limit := func(v float64) *float64 { return &v }
	build := func(at time.Time, requests, fetches int64, throttle float64) sample {
		return sample{
			status: admin.Status{Version: "0.3.0", Started: time.Date(2026, 11, 30, 8, 48, 0, 0, time.UTC), Counts: admin.Counts{Connections: 42}},
			quotas: admin.Quotas{AsOf: at, Entities: []report.EntityStatus{
				{Entity: report.EntityName{ClientID: name("loadgen")}, MutedConnections: 2, Quotas: map[string]report.QuotaStatus{
					"produce": {Limit: limit(1 << 20), Unit: "bytes/s", Enforced: true, Rate: 1_047_600, Utilisation: 0.999, Requests: requests, ThrottleSeconds: throttle,
						ThrottledShare: 0.91, ThrottledRequests: 947, LastThrottledAt: new(at.Add(-5 * time.Second)), MutedConnections: 2}}},
				{Entity: report.EntityName{User: name("alice")}, Quotas: map[string]report.QuotaStatus{
					"fetch":    {Limit: limit(20 << 20), Unit: "bytes/s", Enforced: true, Rate: 3.1 * (1 << 20), Utilisation: 0.155, Requests: fetches},
					"request":  {Limit: limit(50), Unit: "percent", Enforced: true, Rate: 4.04, Utilisation: 0.0808, Requests: fetches},
					"mutation": {Limit: limit(10), Unit: "partitions/s", Enforced: true, Rate: 0.25, Utilisation: 0.025}}},
				{Entity: report.EntityName{UserDefault: true}, Quotas: map[string]report.QuotaStatus{
					"produce": {Limit: limit(1 << 20), Unit: "bytes/s", Enforced: true}}},
				{Entity: report.EntityName{User: name("a\x1b[2J"), ClientID: name("")}, Quotas: map[string]report.QuotaStatus{
					"produce": {Unit: "bytes/s", Enforced: true, Rate: 5, Requests: 1},
					"request": {Limit: limit(1), Unit: "percent"}}},
			}},
		}
	}
	return build(at, 10, 100, 5), build(at.Add(2*time.Second), 12, 124, 6.88)
}

func newView() *view {
	first, second := samples()
	v := &view{Sort: "use", Limit: 20, Interval: time.Second}
	v.update(first)
	v.update(second)
	return v
}

func TestRender(t *testing.T) {
	tests := []struct {
		name          string
		keys          []string
		width, height int
		want          string
	}{
		{"by use", nil, 96, 8, `
kaasd 0.3.0  up 3h12m  42 connections, 2 muted  1 of 3 entities throttled               every 1s
QUOTA     USER      CLIENT-ID  LIMIT     RATE       USE   THROTTLED  TOTAL  LAST  REQ/S  MUTED
produce   -         loadgen    1 MiB/s   1.0 MiB/s  100%  91%        947    5s    1      2
fetch     alice     -          20 MiB/s  3.1 MiB/s  16%   0%         0      -     12     0
request   alice     -          50%       4%         8%    0%         0      -     -      0
mutation  alice     -          10/s      0.3/s      2%    0%         0      -     0      0
produce   a\x1b[2J  ""         none      5 B/s      -     0%         0      -     0      0
s sort: use   / filter   p pause   q quit`},
		{"by rate in 80 columns", []string{"s"}, 80, 6, `
up 3h12m  42 connections, 2 muted  1 of 3 entities throttled            every 1s
QUOTA    USER      CLIENT-ID  LIMIT     RATE       USE   THROTTLED  LAST  MUTED
produce  -         loadgen    1 MiB/s   1.0 MiB/s  100%  91%        5s    2
produce  a\x1b[2J  ""         none      5 B/s      -     0%         -     0
fetch    alice     -          20 MiB/s  3.1 MiB/s  16%   0%         -     0
s sort: rate   / filter   p pause   q quit`},
		{"filter on a narrow screen", []string{"/al", "xx\x7f", "\b", "i\r", "sss"}, 18, 6, `
1 of 3 entities th
QUOTA     USER  RA
fetch     al~e  3.
request   al~e  4%
mutation  al~e  0.
s sort: user   / f`},
		{"editing the filter", []string{"/m", "u"}, 60, 4, `
42 connections, 2 muted  1 of 3 entities throttled  every 1s
QUOTA     USER   LIMIT  RATE   USE  THROTTLED  TOTAL  MUTED
mutation  alice  10/s   0.3/s  2%   0%         0      0
filter: mu_   Enter apply   Esc clear`},
		{"escape clears the filter and arrow keys are ignored", []string{"/mu", "\x1b", "\x1b[A", "p"}, 100, 3, `
kaasd 0.3.0  up 3h12m  42 connections, 2 muted  1 of 3 entities throttled                     paused

s sort: use   / filter   p resume   q quit`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			v := newView()
			for _, keys := range tt.keys {
				if v.handleKeys(keys) {
					t.Fatalf("%q quit unexpectedly", keys)
				}
			}
			if diff := cmp.Diff(strings.TrimPrefix(tt.want, "\n"), strings.Join(v.render(tt.width, tt.height), "\n")); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestRenderBeforeFirstSample(t *testing.T) {
	v := &view{Sort: "use", Limit: 20, Interval: time.Second}
	want := []string{"waiting for the broker        every 1s", "", "s sort: use   / filter   p pause   q q"}
	got := v.render(38, 3)
	if diff := cmp.Diff(want, []string{got[0], strings.TrimRight(got[1], " "), got[2]}); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestQuitKeys(t *testing.T) {
	for _, keys := range []string{"q", "sq", "\x03", "/ab\x03", "/ab\rq"} {
		if !newView().handleKeys(keys) {
			t.Errorf("%q did not quit", keys)
		}
	}
	if newView().handleKeys("/q") {
		t.Error("q quit while editing the filter")
	}
}

func TestDefaultEntityWithTrafficIsShown(t *testing.T) {
	_, s := samples()
	e := &s.quotas.Entities[2]
	e.Quotas["produce"] = report.QuotaStatus{Enforced: true, Requests: 1}
	v := &view{Limit: 1, filter: "others"}
	v.update(s)
	if rows := v.report().Rows; len(rows) != 1 || *rows[0].User != "(others)" || v.counts.Entities != 4 {
		t.Errorf("got rows %+v and counts %+v", rows, v.counts)
	}
}

func TestCounterReset(t *testing.T) {
	first, second := samples()
	v := &view{}
	v.update(second)
	first.quotas.AsOf = second.quotas.AsOf.Add(10 * time.Second)
	v.update(first)
	if row := v.rows[0]; row.Throttle != 0.5 || row.Requests != 1 {
		t.Errorf("got throttle rate %v and request rate %v, want 0.5 and 1", row.Throttle, row.Requests)
	}
}

func TestLongNamesAndIPColumnFit(t *testing.T) {
	report := Report{Rows: []Row{
		{Quota: "connection", IP: new("::1"), Limit: new(5.0), Rate: 4.2, Use: 0.84, Muted: 1},
		{Quota: "produce", User: new("ANONYMOUS"), ClientID: new("perf-producer-client"), Limit: new(1024.0), Rate: 1024, Use: 1, ThrottledShare: 1},
	}}
	want := []string{
		"QUOTA       USER       CLIENT-ID       IP   LIMIT    RATE       THROTTLED  MUTED",
		"connection  -          -               ::1  5/s      4.2/s      0%         1",
		"produce     ANONYMOUS  perf-prod~ient  -    1 KiB/s  1.0 KiB/s  100%       0",
	}
	if diff := cmp.Diff(want, report.Lines(80)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestTablesShareTheScreen(t *testing.T) {
	r := Report{Rows: make([]Row, 20), Shared: make([]Row, 3), Clients: make([]Row, 20)}
	r.fitHeight(22, Options{})
	if got, want := [...]int{len(r.Rows), len(r.Shared), len(r.Clients), len(r.Lines(200))}, [...]int{7, 3, 7, 22}; got != want {
		t.Errorf("got %v rows and lines, want %v", got, want)
	}
}

func TestNewRowUsesBrokerAverages(t *testing.T) {
	v := newView()
	_, s := samples()
	s.quotas.AsOf = s.quotas.AsOf.Add(time.Second)
	s.quotas.Entities[0].Entity.ClientID = new("new")
	s.quotas.Entities[0].Quotas["produce"] = report.QuotaStatus{Enforced: true, Requests: 9000, RequestRate: 3, ThrottleRate: 0.5}
	v.update(s)
	if row := v.rows[0]; row.Throttle != 0.5 || row.Requests != 3 {
		t.Errorf("got throttle rate %v and request rate %v, want 0.5 and 3", row.Throttle, row.Requests)
	}
}

func TestPoolIncludesThrottlingByItsShare(t *testing.T) {
	pool, tenant := report.PoolStatus{}, report.TenantStatus{Pool: "batch"}
	pool.Name, pool.Produce.Bytes, pool.Produce.ThrottledRequests = "batch", 1, 2
	tenant.Produce.Throttling = usage.Throttling{ThrottledShare: 0.9, ThrottledRequests: 5, MutedConnections: 1, LastThrottledAt: new(time.Now())}
	r := sharedRows(report.PolicyStatus{Pools: []report.PoolStatus{pool}, Tenants: []report.TenantStatus{tenant}})[0]
	if r.ThrottledShare != 0.9 || r.ThrottledRequests != 7 || r.Muted != 1 || r.LastThrottledAt == nil {
		t.Errorf("got %+v, want the throttling of both limits", r)
	}
}
