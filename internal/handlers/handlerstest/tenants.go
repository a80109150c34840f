package handlerstest

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/metadata/delegation"
	"kaasd/internal/tenant"
	"kaasd/internal/tenantplan"
)

// Short names for tables of tests.
const (
	ProduceRate = kafka.ProducerByteRate
	NoRight     = kafka.ClusterAuthorizationFailed
)

// Team returns a tenant whose admin and prefix are made from base.
func Team(name, base string) metadata.TenantSet {
	return metadata.TenantSet{Name: name, Configs: map[string]string{"users": base + "," + base + ".*", "admins": base, "prefix": base + "."}}
}

// NewTenantFixture returns a fixture with ACLs, delegation tokens and the kafka quota model.
func NewTenantFixture(t testing.TB, opts ...func(*Setup)) *Fixture {
	r := NewFixture(t, append([]func(*Setup){WithACLs, WithKafkaModel}, opts...)...)
	o := delegation.DefaultOptions()
	o.SecretKey = "key of the test"
	r.Tokens = delegation.New(o, r.Metadata, zap.NewNop(), prometheus.NewRegistry())
	return r
}

// WithShopAndBank returns a fixture with the tenants shop and bank.
func WithShopAndBank(t *testing.T, opts ...func(*Setup)) *Fixture {
	r := NewTenantFixture(t, opts...)
	r.Commit(Team("shop", "shop"), Team("bank", "bank"))
	return r
}

// PlanRequest returns a DescribeConfigs request for configs of broker 1.
func PlanRequest(keys []string) *message.DescribeConfigsRequest {
	return &message.DescribeConfigsRequest{Resources: []message.DescribeConfigsResource{
		{ResourceType: ConfigBroker, ResourceName: "1", ConfigurationKeys: keys},
	}}
}

// Plan asks for the plan of NAME=VALUE pairs, which are separated by spaces.
func (p *Peer) Plan(pairs string) (plan tenantplan.Plan, code kafka.Code) {
	p.T.Helper()
	var resp message.DescribeConfigsResponse
	p.Get(kafka.KeyDescribeConfigs, 4, PlanRequest(strings.Fields(tenantplan.Config+" "+ExpandKey(pairs))), &resp)
	result := resp.Results[0]
	if result.ErrorCode == kafka.NoError {
		if err := json.Unmarshal([]byte(*result.Configs[0].Value), &plan); err != nil {
			p.T.Fatal(err)
		}
	}
	return plan, result.ErrorCode
}

// WithNamespaces returns a broker whose tenants shop and bank have namespaces, each with the topic
// orders. The admin of shop is also allowed everything on the cluster.
func WithNamespaces(t *testing.T) *Fixture {
	r := NewTenantFixture(t)
	for _, name := range []string{"shop", "bank"} {
		tenant := Team(name, name)
		tenant.Configs["namespace"] = "true"
		r.Commit(tenant)
		r.Topic(name+".orders", 1)
	}
	CreateACLs(r.SessionOf("admin"), Rule("User:shop", kafka.OpAll, kafka.ResourceCluster, kafka.Cluster.Name))
	return r
}

// InitOf returns the first InitProducerId request of a transactional ID.
func InitOf(id string) *message.InitProducerIdRequest {
	return &message.InitProducerIdRequest{TransactionalID: &id, TransactionTimeoutMs: 60_000, ProducerID: -1, ProducerEpoch: -1}
}

// WithPools makes the client IDs "a" and "b" two tenants, and gives the first one limits.
func WithPools(limits tenant.Amounts) func(*Setup) {
	return func(s *Setup) {
		s.Tenants = tenant.New(zap.NewNop())
		s.Tenants.SetPolicy(tenant.Policy{
			Pools: []tenant.Pool{{Name: "a", Limits: limits}, {Name: "b"}},
			Match: func(_ string, o tenant.Owner) (int, bool) { return slices.Index([]string{"a", "b"}, o.ClientID), false },
		})
	}
}

// ExpectHeld checks how much of a resource the tenants of WithPools hold.
func (r *Fixture) ExpectHeld(resource tenant.Resource, a, b int64) {
	r.T.Helper()
	held := map[string]int64{}
	for _, s := range r.Tenants.Tenants() {
		held[s.Name.Pool] = s.Used[resource]
	}
	if held["a"] != a || held["b"] != b {
		r.T.Errorf("%s: a holds %d and b %d, want %d and %d", resource, held["a"], held["b"], a, b)
	}
}

// SetKeys has the operator change broker configs.
func (r *Fixture) SetKeys(ops string) {
	r.T.Helper()
	if got := AlterBroker(r.SessionOf("admin"), "", ops); !strings.HasPrefix(got, "0 ") {
		r.T.Fatalf("%s: %s", ops, got)
	}
}

// DuringNextRequest runs change after the next request has taken its image.
func (r *Fixture) DuringNextRequest(change func()) {
	standard := r.Authorizer
	r.Authorizer = BeforeAuthorizing{standard, func() {
		r.Authorizer = standard
		change()
	}}
}
