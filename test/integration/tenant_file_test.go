package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
)

func TestTenantFileRaisesTheFormatWithItsFirstTenant(t *testing.T) {
	t.Parallel()
	dir, path := t.TempDir(), filepath.Join(t.TempDir(), "tenants.yaml")
	start := func(tenants, wantFormat string) *brokertest.Broker {
		noErrors(t, os.WriteFile(path, []byte("tenants: "+tenants), 0o600))
		b := brokertest.Start(t, withDataDir(dir), func(c *broker.Config) { c.TenantsFile = path })
		if text, err := os.ReadFile(filepath.Join(dir, "meta.properties")); !strings.Contains(string(text), wantFormat) {
			t.Errorf("with the tenants %s: got %s, %v, want %s", tenants, text, err, wantFormat)
		}
		return b
	}
	start("[]", "version=1").Stop()
	start("[{name: shop, users: [shop]}]", "version=4").Stop()
	b := start("[]", "version=4") // which leaves shop pending
	golden(t, "metrics-tenant-file.txt", scrape(t, b).families("kaasd_tenants_file"))
	metricsPassTheLinter(t, b)
}
