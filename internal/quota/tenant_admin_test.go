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
	everyone := func() (StoredTenant, error) {
		return StoredTenant{Name: "all", IsMember: func(string) bool { return true }}, nil
	}
	const denied = kafka.ClusterAuthorizationFailed
	for entity, want := range map[string]kafka.Code{"user=a": 0, "user": denied, "client-id-prefix=a": denied, "ip=host.example": denied} {
		entries := []Alteration{{parts(entity), []model.Op{set(kafka.ProducerByteRate, 1)}}}
		if got := code(e.AlterAsAdmin(t.Context(), time.Now(), entries, false, everyone)[0].Err); got != want {
			t.Errorf("%s: got %s, want %s", entity, got, want)
		}
	}
}

func TestAdminRemovesOtherKeysOnlyIfUnset(t *testing.T) {
	everyone := func() (StoredTenant, error) {
		return StoredTenant{Name: "all", IsMember: func(string) bool { return true }}, nil
	}
	alterAsAdmin := func(e *Enforcer, name string) kafka.Code {
		entries := []Alteration{{user(name), []model.Op{set(kafka.ProducerByteRate, 1), remove(kafka.RequestPercentage)}}}
		return code(e.AlterAsAdmin(t.Context(), time.Now(), entries, false, everyone)[0].Err)
	}
	const denied = kafka.ClusterAuthorizationFailed
	e := newKafka()
	e.SetCredentials(map[string]model.Limits{"filed": {kafka.RequestPercentage: 5}, "rated": {kafka.ConsumerByteRate: 5}}, nil)
	setQuota(t, e, "user=stored", kafka.RequestPercentage, 5)
	setQuota(t, e, "user", kafka.RequestPercentage, 7)
	for name, want := range map[string]kafka.Code{"new": 0, "rated": 0, "filed": denied, "stored": denied} {
		if got := alterAsAdmin(e, name); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
	if got := alterAsAdmin(newEnforcer(), "new"); got != denied {
		t.Errorf("in the user model: got %s, want %s", got, denied)
	}
}
