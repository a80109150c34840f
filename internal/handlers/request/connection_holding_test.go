package handlers

import (
	"slices"
	"strconv"
	"testing"

	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant"
)

// withPools makes the client IDs "a" and "b" two tenants, and gives the first one limits.
func withPools(limits tenant.Amounts) func(*setup) {
	return func(s *setup) {
		s.tenants = tenant.New(zap.NewNop())
		s.tenants.SetPolicy(tenant.Policy{
			Pools: []tenant.Pool{{Name: "a", Limits: limits}, {Name: "b"}},
			Match: func(_ string, o tenant.Owner) (int, bool) { return slices.Index([]string{"a", "b"}, o.ClientID), false },
		})
	}
}

// expectHeld checks how much of a resource the tenants of withPools hold.
func (r *fixture) expectHeld(resource tenant.Resource, a, b int64) {
	r.t.Helper()
	held := map[string]int64{}
	for _, s := range r.Tenants.Tenants() {
		held[s.Name.Pool] = s.Used[resource]
	}
	if held["a"] != a || held["b"] != b {
		r.t.Errorf("%s: a holds %d and b %d, want %d and %d", resource, held["a"], held["b"], a, b)
	}
}

func TestConnectionCountsForTheTenantOfItsLastRequest(t *testing.T) {
	r := newFixture(t, withPools(tenant.Amounts{}))
	p := r.connectWithID("a")
	p.send(kafka.KeyApiVersions, 0, &message.ApiVersionsRequest{})
	r.expectHeld(tenant.Connections, 1, 0)
	p.clientID = "b"
	p.send(kafka.KeyApiVersions, 0, &message.ApiVersionsRequest{})
	r.expectHeld(tenant.Connections, 0, 1)
}

func TestOneTenantLeavesConnectionsForAnother(t *testing.T) {
	r := newFixture(t, withPools(tenant.Amounts{}), func(s *setup) {
		s.credentials = `{"users":[{"username":"ann","authType":"plain","plainPassword":"ann-secret"}]}`
	})
	r.Tenants.SetBudget(tenant.Connections, tenant.Budget{Size: 11})
	served := func(clientID string) bool {
		_, err := r.connectWithID(clientID).try(kafka.KeyApiVersions, 0, &message.ApiVersionsRequest{})
		return err == nil
	}
	served("b")
	for range 20 {
		served("a")
	}
	r.expectHeld(tenant.Connections, 9, 1)

	login := r.connect(saslListener)
	login.clientID = "a"
	handshake(login, 1, auth.Plain)
	if resp := authenticate(login, 2, "\x00ann\x00ann-secret"); resp.ErrorCode != kafka.NoError || !login.last.Close {
		t.Errorf("login of a: got %s and Close=%v, want a response and then the end", resp.ErrorCode, login.last.Close)
	}
	r.Tenants.SetBudget(tenant.Connections, tenant.Budget{Size: 12})
	if !served("b") {
		t.Error("b's second connection is rejected")
	}
}

// A rejected connection must not turn on the fair rule for a lone tenant.
func TestRejectedConnectionIsNoTenant(t *testing.T) {
	r := newFixture(t, withPools(tenant.Amounts{}))
	r.Tenants.SetBudget(tenant.Connections, tenant.Budget{Size: 0})
	if _, err := r.connectWithID("a").try(kafka.KeyApiVersions, 0, &message.ApiVersionsRequest{}); err == nil {
		t.Fatal("a's connection is served")
	}
	r.Tenants.SetBudget(tenant.Connections, tenant.Budget{Size: 1})
	r.connectWithID("b").send(kafka.KeyApiVersions, 0, &message.ApiVersionsRequest{})
	r.expectHeld(tenant.Connections, 0, 1)
}

func TestPartitionLimitCoversAllTopicsOfARequest(t *testing.T) {
	r := newFixture(t, withPools(tenant.Amounts{tenant.Partitions: 3}))
	for _, id := range []string{"a", "b"} {
		topics := []message.CreateTopicsTopic{newTopic(id+"1", 2, 1), newTopic(id+"2", 2, 1)}
		r.connectWithID(id).send(kafka.KeyCreateTopics, 7, &message.CreateTopicsRequest{Topics: topics, TimeoutMs: 1000})
	}
	r.expectHeld(tenant.Partitions, 2, 4)
}

func TestGroupConfigsCountForTheirFirstWriter(t *testing.T) {
	const groupResource, name = 32, "consumer.session.timeout.ms"
	r := newFixture(t, withPools(tenant.Amounts{}))
	size := metadata.GroupConfigBytes("10", map[string]string{name: "50000"})
	r.Tenants.SetBudget(tenant.GroupConfigs, tenant.Budget{Size: 21 * size})
	set := func(clientID, value string, from, to int) {
		req := &message.IncrementalAlterConfigsRequest{}
		for group := from; group < to; group++ {
			req.Resources = append(req.Resources, configOps(groupResource, strconv.Itoa(group), name+"="+value))
		}
		r.connectWithID(clientID).send(kafka.KeyIncrementalAlterConfigs, 1, req)
	}
	set("b", "50000", 10, 11)
	set("a", "50001", 10, 11)
	r.expectHeld(tenant.GroupConfigs, 0, size)
	set("a", "50000", 20, 40)
	set("b", "50000", 11, 12)
	r.expectHeld(tenant.GroupConfigs, 18*size, 2*size)
}
