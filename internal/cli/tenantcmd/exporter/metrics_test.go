package exporter

import (
	"context"
	"errors"
	"net"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/limit/turns"
	"kaasd/internal/tenant/stored"
)

func scrape(e *Exporter) string {
	w := httptest.NewRecorder()
	e.handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	return w.Body.String()
}

// scrapeEverything has every metric for broker 1. Broker 2 has not responded.
func scrapeEverything() string {
	app := stored.ApplicationStatus{
		User: "shop", Application: "a\"\n\xff", ProduceRate: 5, FetchRate: 6, ThrottledShare: 0.75, RejectedFor: "storage",
		ThrottledBy: &stored.ThrottledBy{Quota: "produce", Scope: stored.ScopeTenant},
		Waiting:     turns.Waiting{For: "disk", Share: 0.25},
	}
	e := New(Options{})
	e.status.Store(&statusResult{tenant: "shop", brokers: []tenantadmin.BrokerStatus{
		{
			Broker:       1,
			Rates:        []stored.RateStatus{{Quota: "produce", Rate: 5, Limit: 7, Share: 8}, {Quota: "request", Rate: 1, Limit: 2}},
			Resources:    []stored.ResourceStatus{{Resource: "storage", Used: 3, Limit: 4, FairLimit: 3}},
			Applications: []stored.ApplicationStatus{app, app},
			ShareGroups:  []stored.ShareGroupStatus{{Group: "g", Written: 1, NoTarget: 2, Dropped: 3}, {Group: "g", Dropped: 4}}},
		{Broker: 2, Err: errors.New("no response")},
	}})
	sums := map[client.GroupTopic]int64{{Group: "g", Topic: "t"}: 9}
	e.lag.Store(&lagResult{sums: sums, deleted: sums})
	return scrape(e)
}

func TestMissingBrokerHasNoValues(t *testing.T) {
	page := scrapeEverything()
	for _, want := range []string{
		`broker="2"`, `broker_up{broker="2",tenant="shop"} 0`, `request_limit_ratio{broker="1",tenant="shop"} 0.02`,
		`application_throttled_ratio{application="a\"\n` + "\ufffd" + `",broker="1",tenant="shop",user="shop"} 0.75`,
		`quota="fetch",tenant="shop",user="shop"} 6`, `resource="disk",tenant="shop",user="shop"} 0.25`,
		`kaasd_team_application_waiting_ratio{application=`,
		`outcome="written",tenant="shop"} 1`, `outcome="no_target",tenant="shop"} 2`, `outcome="dropped",tenant="shop"} 7`,
	} {
		if n := strings.Count(page, want); n != 1 {
			t.Errorf("got %s %d times, want once in:\n%s", want, n, page)
		}
	}
}

func TestRulesAndReferenceMatchTheMetrics(t *testing.T) {
	read := func(path string) string {
		content, err := os.ReadFile("../../../../" + path)
		if err != nil {
			t.Fatal(err)
		}
		return string(content)
	}
	page := scrapeEverything()
	rules := read("deploy/prometheus/kaasd-team-rules.yaml")
	for _, tt := range []struct{ pattern, from, in, what string }{
		{`kaasd_team_\w+`, rules, page, "exported"},
		{`kaasd_team_\w+`, page, read("docs/reference/metrics.md"), "in the reference"},
		{`KaasdTeam\w+`, rules, read("docs/alerts.md"), "in the runbook"},
	} {
		for _, name := range regexp.MustCompile(tt.pattern).FindAllString(tt.from, -1) {
			if !regexp.MustCompile(name + `\b`).MatchString(tt.in) {
				t.Errorf("%s is not %s", name, tt.what)
			}
		}
	}
}

func TestExporterStartsBeforeItsBroker(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	attempts := 0
	e := New(Options{Interval: time.Millisecond, Notef: t.Logf, Connect: func(context.Context, bool) (*client.Cluster, error) {
		attempts++
		if attempts == 3 {
			cancel()
		}
		return nil, exit.Errorf(exit.Unreachable, "connection refused")
	}})
	if err := e.Run(ctx, l); err != nil || attempts < 3 {
		t.Fatalf("got %v after %d attempts, want no error after 3", err, attempts)
	}
	if page := scrape(e); !strings.Contains(page, `kaasd_team_up{tenant=""} 0`) || strings.Count(page, "{") != 1 {
		t.Errorf("want only kaasd_team_up 0 in:\n%s", page)
	}
}
