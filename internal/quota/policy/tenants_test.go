package policy

import (
	"testing"

	"kaasd/internal/tenant"
)

func TestOwnersOfState(t *testing.T) {
	p, err := Parse("p.yaml", []byte(`
version: 1
broker: {fair_budgets: false}
exempt: {users: [admin]}
pools:
  - {name: etl, users: ["etl-*"], topics: ["etl.*"], max_storage: 2GiB, max_partitions: 3, max_groups: 4, max_transactional_ids: 5}
  - {name: rest, users: ["*"], topics: [etl.raw, logs], max_groups: 1, mode: observe}
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	rules := p.Tenants()
	want := tenant.Amounts{tenant.Storage: 2 << 30, tenant.Partitions: 3, tenant.Groups: 4, tenant.TransactionalIDs: 5}
	if got := rules.Pools[0].Limits; got != want || !rules.Unfair {
		t.Errorf("got limits %v and Unfair %t, want %v and true", got, rules.Unfair, want)
	}
	if rules.Pools[0].Observe || !rules.Pools[1].Observe {
		t.Errorf("got the pools %+v, want only the second in observe mode", rules.Pools)
	}
	for _, tt := range []struct {
		topic, user string
		pool        int
		exempt      bool
	}{
		{"", "etl-1", 0, false},
		{"orders", "etl-1", 0, false},
		{"logs", "etl-1", 1, false},
		{"etl.raw", "admin", 0, false},
		{"orders", "admin", -1, true},
		{"logs", "", 1, false},
		{"orders", "", -1, false},
	} {
		if pool, exempt := rules.Match(tt.topic, tenant.Owner{User: tt.user}); pool != tt.pool || exempt != tt.exempt {
			t.Errorf("topic %q of %q: got pool %d and exempt %t, want %d and %t", tt.topic, tt.user, pool, exempt, tt.pool, tt.exempt)
		}
	}
}
