package quotacmd

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/admin"
	"kaasd/internal/cli/app"
	"kaasd/internal/quota/report"
)

func TestPrintResolution(t *testing.T) {
	limit := func(v float64) *float64 { return &v }
	alice, address := "alice", "::1"
	r := admin.Resolution{User: &alice, IP: &address, Quotas: []report.Resolution{
		{Quota: "produce", Limit: limit(10 << 20), Level: "user", Source: "override", SharedBy: "all clients of alice", Enforced: true, Hidden: []report.Value{
			{Limit: 1 << 20, Level: "user", Source: "base", HiddenBy: report.ByOverride}, {Limit: 5 << 20, Level: "user-default", Source: "override", HiddenBy: "user"}}},
		{Quota: "fetch", Limit: limit(1000), Level: "user+client-id", Source: "override", SharedBy: "nobody else", Enforced: true, Hidden: []report.Value{
			{Limit: 3, Level: "user", Source: "override", HiddenBy: "user+client-id"}, {Limit: 2, Level: "user", Source: "base", HiddenBy: report.ByOverride}}},
		{Quota: "request", Limit: limit(50), Level: "user", Source: "base", SharedBy: "all clients of alice"},
		{Quota: "mutation", Level: "none", Enforced: true},
		{Quota: "connection", Limit: limit(20), Level: "ip-default", Source: "override", SharedBy: "all connections from ::1", Enforced: true},
	}}
	want := `QUOTA       LIMIT                       LEVEL           SOURCE    SHARED BY
produce     10 MiB/s                    user            override  all clients of alice
fetch       1 kB/s                      user+client-id  override  nobody else
request     50% (stored, not enforced)  user            base      all clients of alice
mutation    none                        none            -         -
connection  20/s                        ip-default      override  all connections from ::1
hidden: produce 1 MiB/s  user  base  (the override wins)
hidden: produce 5 MiB/s  user-default  override  (user wins)
hidden: fetch 3 B/s  user  override  (user+client-id wins)
hidden: fetch 2 B/s  user  base  (the override wins)
`
	var out, notes strings.Builder
	printResolution(app.New(app.Options{Stdout: &out, Stderr: &notes}), r)
	if diff := cmp.Diff(want, out.String()); diff != "" || !strings.Contains(notes.String(), app.SourceLegend) {
		t.Errorf("notes %q; (-want +got):\n%s", notes.String(), diff)
	}
}
