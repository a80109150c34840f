package integration

import (
	"net/http"
	"strings"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
)

// The broker reports a full disk but stays ready, because it still serves reads.
func TestReadinessReportsFullDisk(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, func(c *broker.Config) { c.DataDir, c.Storage.DiskReserve = t.TempDir(), 1<<62 })
	metrics := scrape(t, b)
	if free, reserve := metrics.sum("kaasd_disk_free_bytes"), metrics.sum("kaasd_disk_reserve_bytes"); !(0 < free && free < reserve) || reserve != 1<<62 {
		t.Errorf("got %v bytes free and a reserve of %v, want 0 < free < reserve = 2^62", free, reserve)
	}
	status, body := httpGet(t, b, "/readyz?verbose")
	if want := "storage      full  writes are rejected: "; status != http.StatusOK || !strings.Contains(body, want) || !strings.Contains(body, "log.disk.reserve=4611686018427387904") {
		t.Errorf("got %d %q, want %q in it", status, body, want)
	}
}
