package integration

import (
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"kaasd/internal/admin"
	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/quota/report"
)

func expectPeaks(t *testing.T, when string, b *brokertest.Broker, users ...string) {
	t.Helper()
	all := getJSON[admin.Peaks](t, b, "/v1/usage/peaks?brokers=all")
	if got := report.Each(all.Users, func(p peaks.Peak) string { return p.Name }); !slices.Equal(got, users) {
		t.Errorf("%s: got peaks of %q, want %q", when, got, users)
	}
}

func TestPeaksOutlastARestartButNotTheirUser(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b, _ := startWithCredentials(t, fileQuota(""), withDataDir(dir), allowEveryone)
	dialAs(t, b.SASL, "alice", "a-secret").mustProduce("t", batch(1000))
	dialAs(t, b.SASL, "bob", "b-secret").mustProduce("t", batch(1000))
	b.Stop()

	b, path := startWithCredentialsOnly(t, fileQuota(""), dir)
	expectPeaks(t, "after a restart", b, "alice", "bob")
	reloadCredentials(t, b, path, `{"version":1,"users":[{"username":"bob","authType":"plain","plainPassword":"b-secret"}]}`)
	expectPeaks(t, "without alice", b, "bob")
	b.Stop()

	noErrors(t, os.WriteFile(filepath.Join(dir, "usage-peaks"), []byte("damaged"), 0o600))
	b, _ = startWithCredentialsOnly(t, fileQuota(""), dir)
	expectPeaks(t, "after damage", b)
}

// startWithCredentialsOnly creates no topic, so that it can restart a broker.
func startWithCredentialsOnly(t *testing.T, content, dir string) (*brokertest.Broker, string) {
	path := filepath.Join(t.TempDir(), "credentials.json")
	replaceFile(t, path, content)
	return brokertest.Start(t, withDataDir(dir), func(c *broker.Config) { c.CredentialsFile = path }), path
}

func TestPeaksOfAClusterOutlastItsDataDirectories(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 2)
	produceN(t, namedClient(t, c.Broker(1), "app"), "t", 1, 1000)
	c.Stop(1)
	c.Stop(2)
	c.Start(1)
	expectPeaks(t, "after a restart", c.Start(2), "ANONYMOUS")
}

func TestForecastCountsTheBrokersThatHaveLeft(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 1)
	produceN(t, namedClient(t, c.Broker(1), "app"), "t", 1, 100_000)
	c.Stop(1)
	successor := c.Start(2)
	for rate, want := range map[string]string{"1000": peaks.Throttles, "1000000": peaks.Fits} {
		got := getJSON[admin.Forecast](t, successor, "/v1/quotas/forecast?quota=produce&entity="+url.QueryEscape(`{"user":"ANONYMOUS"}`)+"&rate="+rate)
		if got.Forecast.Verdict != want {
			t.Errorf("%s B/s: got %v, want %s", rate, got.Forecast, want)
		}
	}
}
