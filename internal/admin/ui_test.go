package admin

import (
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/admin/ui"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

func TestUIRoutes(t *testing.T) {
	tests := []struct {
		method, target string
		code           int
		header, want   string
	}{
		{"GET", "/ui", 302, "Location", "./ui/"},
		{"GET", "/ui/", 200, "Content-Security-Policy", ui.ContentSecurityPolicy},
		{"GET", "/ui/views/clients.js", 200, "Content-Type", "text/javascript; charset=utf-8"},
		{"GET", "/ui/uplot/LICENSE", 200, "Content-Type", "text/plain; charset=utf-8"},
		{"GET", "/ui/views", 404, "X-Frame-Options", "DENY"},
		{"GET", "/ui/../table.html", 404, "X-Frame-Options", "DENY"},
		{"POST", "/ui/", 405, "Allow", "GET, HEAD"},
	}
	for _, tt := range tests {
		r := doRequest(t, Options{}, fakeDeps(), tt.method, tt.target)
		if got := r.Header.Get(tt.header); r.StatusCode != tt.code || got != tt.want {
			t.Errorf("%s %s: got %d with %s %q, want %d with %q", tt.method, tt.target, r.StatusCode, tt.header, got, tt.code, tt.want)
		}
	}
}

func TestUITableEscapesText(t *testing.T) {
	client := report.ClientUsage{User: "alice\u202e", ClientID: `"><b>`}
	client.Produce.Rate, client.Produce.Limit = 512, &report.AppliedLimit{Limit: 900, Scope: "pool", Mode: "observe"}
	client.Rejected = &usage.Rejection{Message: "<u>"}
	d := fakeDeps()
	d.Usage = func(time.Time, report.UsageFilter) report.Usage {
		return report.Usage{Clients: []report.ClientUsage{client}, Summary: report.UsageSummary{RejectedClients: 1}}
	}
	d.Checks = func() []Check { return []Check{{Name: "credentials", Advisory: true, Detail: "<i>"}} }

	page := body(t, doRequest(t, Options{}, d, "GET", "/ui/table"))
	for _, want := range []string{
		">&#34;&gt;&lt;b&gt;<", `>alice\u202e<`, "client_id=%22%3e%3cb%3e", "</html>",
		"512 B/s of 900 B/s (pool, observe)", "The credentials check failed. &lt;i&gt;", "is rejected.</strong> &lt;u&gt;",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q:\n%s", want, page)
		}
	}
}

func TestUIFollowsWebConfig(t *testing.T) {
	config := "http_server_config: {headers: {Content-Security-Policy: sandbox}}\nbasic_auth_users:\n" + hashed(t, "operator", "secret")
	o := Options{WebConfig: mustOpen(t, configFile(t, config), zap.NewNop())}
	for _, target := range []string{"/ui", "/ui/", "/ui/main.js", "/ui/table", "/v1/topics", "/v1/groups"} {
		r := doRequest(t, o, fakeDeps(), "GET", target)
		if policy := r.Header.Get("Content-Security-Policy"); r.StatusCode != 401 || policy != "sandbox" {
			t.Errorf("%s: got %d with the policy %q, want 401 with the configured policy", target, r.StatusCode, policy)
		}
	}
}
