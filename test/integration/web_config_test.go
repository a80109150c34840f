package integration

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"kaasd/internal/admin"
	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/input/watch"
)

// webConfig returns a web config file with the basic auth user "prom".
func webConfig(t *testing.T, password string) string {
	t.Helper()
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	return "basic_auth_users:\n  prom: '" + string(hash) + "'\n"
}

// The web config reloads automatically. An invalid file leaves the previous one active.
func TestWebConfigReload(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "web.yml")
	replaceFile(t, path, webConfig(t, "first"))
	b := brokertest.Start(t, func(c *broker.Config) { c.HTTP.File = path })
	get := func(target, password string) int {
		t.Helper()
		r, err := http.NewRequest(http.MethodGet, "http://"+b.HTTP+target, nil)
		if err != nil {
			t.Fatal(err)
		}
		if password != "" {
			r.SetBasicAuth("prom", password)
		}
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		return resp.StatusCode
	}
	for _, c := range []struct {
		target, password string
		want             int
	}{{"/metrics", "", 401}, {"/metrics", "second", 401}, {"/metrics", "first", 200}, {"/readyz", "", 200}, {"/v1/status", "", 401}} {
		if got := get(c.target, c.password); got != c.want {
			t.Errorf("%s with %q: %d, want %d", c.target, c.password, got, c.want)
		}
	}
	replaceFile(t, path, webConfig(t, "second"))
	eventually(t, "the new password is accepted", func() bool { return get("/metrics", "second") == 200 })
	if got := get("/metrics", "first"); got != 401 {
		t.Errorf("old password: status %d, want 401", got)
	}
	replaceFile(t, path, "basic_auth_users: [")
	if line, err := b.ReloadFiles(watch.TriggerSignal); err == nil || !strings.Contains(line, "http config not reloaded") {
		t.Errorf("got %q, %v", line, err)
	}
	if got := get("/metrics", "second"); got != 200 {
		t.Errorf("after an invalid file: status %d, want 200", got)
	}
}

func TestWebConfigReloadStatus(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "web.yml")
	replaceFile(t, path, "")
	b := brokertest.Start(t, func(c *broker.Config) { c.HTTP.File = path })
	for _, c := range []struct {
		content, wantErr string
		gauge            float64
	}{{"", "", 1}, {"basic_auth: {}\n", "basic_auth", 0}, {"http_server_config: {}\n", "", 1}} {
		replaceFile(t, path, c.content)
		_, _ = b.ReloadFiles(watch.TriggerSignal)
		if got := getJSON[admin.Status](t, b, "/v1/status").HTTPConfig; got == nil || (got.Error == "") != (c.wantErr == "") || !strings.Contains(got.Error, c.wantErr) ||
			got.NotAfter != nil {
			t.Errorf("file %q: status = %+v", c.content, got)
		}
		if got := scrape(t, b).sum("kaasd_http_config_last_reload_successful"); got != c.gauge {
			t.Errorf("file %q: reload gauge = %v", c.content, got)
		}
	}
}
