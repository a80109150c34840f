package integration

import (
	"net/http"
	"path/filepath"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/kafka"
)

// max.failed.logins.per.ip applies to SASL and HTTP. Users who have already
// authenticated from the address are exempt.
func TestFailedLoginsPerIPLimit(t *testing.T) {
	t.Parallel()
	web := filepath.Join(t.TempDir(), "web.yml")
	replaceFile(t, web, webConfig(t, "p-secret"))
	b, _ := startWithCredentials(t, credentials(t, bob, carol), func(c *broker.Config) {
		c.Network.FailedLoginsPerIP, c.HTTP.File = 2, web
	})
	get := func(user, password string) int {
		t.Helper()
		r, err := http.NewRequest(http.MethodGet, "http://"+b.HTTP+"/v1/status", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.SetBasicAuth(user, password)
		resp, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		return resp.StatusCode
	}
	dialAs(t, b.SASL, "bob", "b-secret")
	for _, name := range []string{"x", "y"} {
		if got := dial(t, b.SASL).login(name, "guess"); got != kafka.SASLAuthenticationFailed {
			t.Errorf("%s: %s", name, got)
		}
	}
	dialAs(t, b.SASL, "bob", "b-secret")
	if got := dial(t, b.SASL).loginAs(carol); got != kafka.SASLAuthenticationFailed {
		t.Errorf("first login of carol: got %s, want SASL_AUTHENTICATION_FAILED", got)
	}
	for _, c := range []struct {
		user, password string
		want           int
	}{{"prom", "p-secret", 200}, {"x", "guess", 401}, {"y", "guess", 401}, {"z", "guess", 429}, {"prom", "p-secret", 200}} {
		if got := get(c.user, c.password); got != c.want {
			t.Errorf("%s: %d, want %d", c.user, got, c.want)
		}
	}
}
