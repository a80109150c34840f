package integration

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/config"
)

// ACLs that a super user creates with franz-go take effect, survive a restart and can be
// deleted.
func TestACLLifecycle(t *testing.T) {
	t.Parallel()
	dataDir, file := withTempDataDir(t), withCredentials(t, credentials(t, alice, bob))
	secured := func(c *broker.Config) {
		c.Access = config.Access{Enabled: true, SuperUsers: []string{"User:alice"}}
	}
	b := brokertest.Start(t, dataDir, file, secured)
	admin := kadm.NewClient(newClient(t, b.SASL, kgo.SASL(alice.saslMechanism())))
	client := newClient(t, b.SASL, kgo.SASL(bob.saslMechanism()), kgo.DefaultProduceTopic("team-orders"))
	if _, err := admin.CreateTopic(t.Context(), 1, 1, nil, "team-orders"); err != nil {
		t.Fatal(err)
	}
	write := func(c *kgo.Client) error { return c.ProduceSync(t.Context(), kgo.StringRecord("a record")).FirstErr() }
	if err := write(client); !errors.Is(err, kerr.TopicAuthorizationFailed) && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		t.Errorf("produce without an ACL: got %v, want an authorization error", err)
	}
	rules := kadm.NewACLs().Topics("team-").ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpWrite, kadm.OpRead).Allow("User:bob").AllowHosts()
	created, err := admin.CreateACLs(t.Context(), rules)
	if err != nil || len(created) != 2 || created[0].Err != nil || created[1].Err != nil {
		t.Fatalf("CreateACLs = %+v, %v; want 2 created", created, err)
	}
	fresh := newClient(t, b.SASL, kgo.SASL(bob.saslMechanism()), kgo.DefaultProduceTopic("team-orders"))
	if err := write(fresh); err != nil {
		t.Errorf("produce with an ACL: %v", err)
	}
	seen, err := kadm.NewClient(fresh).DescribeACLs(t.Context(), kadm.NewACLs().AnyResource().Allow().AllowHosts().Operations())
	if err != nil || len(seen) != 1 || !errors.Is(seen[0].Err, kerr.ClusterAuthorizationFailed) {
		t.Errorf("DescribeACLs as bob = %+v, %v; want CLUSTER_AUTHORIZATION_FAILED", seen, err)
	}
	b.Stop()
	b = brokertest.Start(t, dataDir, file, secured)
	admin = kadm.NewClient(newClient(t, b.SASL, kgo.SASL(alice.saslMechanism())))
	deleted, err := admin.DeleteACLs(t.Context(), rules)
	if err != nil || len(deleted) != 2 || len(deleted[0].Deleted) != 1 || len(deleted[1].Deleted) != 1 {
		t.Fatalf("DeleteACLs = %+v, %v; want 2 deleted", deleted, err)
	}
	if err := write(newClient(t, b.SASL, kgo.SASL(bob.saslMechanism()), kgo.DefaultProduceTopic("team-orders"))); err == nil {
		t.Error("produce succeeded after the ACLs were deleted")
	}
}
