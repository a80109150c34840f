package quota

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// With users=*, even the empty name of a default or absent user would be a member's.
func TestAdminOfAllUsersMustStillNameOne(t *testing.T) {
	e := newKafka()
	e.lookup = func(_ context.Context, _, host string) ([]netip.Addr, error) {
		t.Errorf("the broker resolved %s for a tenant's admin", host)
		return []netip.Addr{netip.IPv6Loopback()}, nil
	}
	everyone := func() (Tenant, error) { return Tenant{Name: "all", IsMember: func(string) bool { return true }}, nil }
	const denied = kafka.ClusterAuthorizationFailed
	for entity, want := range map[string]kafka.Code{"user=a": 0, "user": denied, "client-id-prefix=a": denied, "ip=host.example": denied} {
		entries := []Alteration{{parts(entity), []model.Op{set(kafka.ProducerByteRate, 1)}}}
		if got := code(e.AlterAsAdmin(t.Context(), time.Now(), entries, false, everyone)[0].Err); got != want {
			t.Errorf("%s: got %s, want %s", entity, got, want)
		}
	}
}
