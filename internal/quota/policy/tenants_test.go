package policy

import (
	"strings"
	"testing"

	"go.uber.org/zap"

	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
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

func TestLedgerVisitsHoldingsOnlyIfOwnersMayChange(t *testing.T) {
	const file = "{version: 1, exempt: {users: [ops]}, pools: [{name: etl, users: [ann], client_ids: [app], topics: [logs], fetch: 1MiB}]}"
	const keys = "users=bob prefix=shop. namespace=true produce=1MiB max_groups=7"
	load := func(change *strings.Replacer) tenant.Policy {
		p, fileErr := Parse("p.yaml", []byte(change.Replace(file)), nil)
		configs := map[string]string{}
		for pair := range strings.FieldsSeq(change.Replace(keys)) {
			key, value, _ := strings.Cut(pair, "=")
			configs[key] = value
		}
		shop, err := stored.Parse("shop", configs)
		if fileErr != nil || err != nil {
			t.Fatal(fileErr, err)
		}
		return p.WithStored(stored.NewSet(nil).With("shop", shop)).Tenants()
	}
	for change, want := range map[string]bool{
		"1MiB 2MiB": false, "7 8": false,
		"ops x": true, "etl x": true, "ann x": true, "app x": true, "logs x": true, "bob x": true, "shop. x.": true, "true false": true,
	} {
		ledger := tenant.New(zap.NewNop())
		ledger.SetPolicy(load(strings.NewReplacer()))
		ledger.Open(tenant.Owner{User: "ann"})
		next := load(strings.NewReplacer(strings.Fields(change)...))
		visited := false
		next.Match = func(string, tenant.Owner) (int, bool) {
			visited = true
			return -1, false
		}
		ledger.SetPolicy(next)
		if limits := ledger.Pool("shop").Limits; visited != want || limits != next.Pools[0].Limits {
			t.Errorf("%s: got visited %t and limits %v, want %t and %v", change, visited, limits, want, next.Pools[0].Limits)
		}
	}
}
