//go:build !nocluster

package integration

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// The requests are those of the standalone operators of Strimzi 1.2.0: the Topic Operator's KafkaHandler,
// and the User Operator's caches and batch reconcilers. Two teams send them with the same names.
func TestStrimziOperatorsOfTeams(t *testing.T) {
	t.Parallel()
	var accounts []account
	for _, name := range []string{"shop", "shop.topics", "bank", "bank.topics"} {
		accounts = append(accounts, account{name: name, password: "secret"})
	}
	options := []func(*broker.Config){withAnonymousSuperUser, kafkaModel, withCredentials(t, credentials(t, accounts...))}
	t.Run("one node", func(t *testing.T) { testStrimzi(t, brokertest.Start(t, options...)) })
	t.Run("three brokers", func(t *testing.T) { testStrimzi(t, brokertest.StartCluster(t, 3, options...).Brokers()...) })
}

// strimziTeam sends the requests of one team's operators.
type strimziTeam struct {
	name          string
	brokers       []*brokertest.Broker
	topics, users *kadm.Client
}

func testStrimzi(t *testing.T, brokers ...*brokertest.Broker) {
	noErrors(t, dial(t, brokers[0].Plain).alterTenants(
		"shop.users=shop,shop.*;shop.admins=shop;shop.prefix=shop.;shop.namespace=true;"+
			"bank.users=bank,bank.*;bank.admins=bank;bank.prefix=bank.;bank.namespace=true", false))
	for _, b := range brokers {
		describeQuorum(dial(t, b.Plain), 2) // makes the broker catch up
	}
	join := func(name string) strimziTeam {
		connect := func(user string) *kadm.Client {
			return kadm.NewClient(newClient(t, brokers[0].SASL, kgo.SASL(account{name: user, password: "secret"}.saslMechanism())))
		}
		return strimziTeam{name: name, brokers: brokers, topics: connect(name + ".topics"), users: connect(name)}
	}
	shop, bank := join("shop"), join("bank")
	for _, team := range []strimziTeam{shop, bank} {
		team.reviewBrokers(t)
		team.declareTopic(t)
		team.declareUser(t)
	}
	shop.deleteRejectedTopics(t)
	shop.exceedQuotaRights(t)

	shop.deleteResources(t)
	shop.expectTopic(t, "unknown")
	shop.expectCaches(t, "users [], quotas map[], ACLs []")
	bank.expectTopic(t, "4 partitions, map[retention.ms:7200000]")
	bank.expectCaches(t, bank.declaredUser())
}

// reviewBrokers reads the two configs without which the Topic Operator throws an exception.
func (m strimziTeam) reviewBrokers(t *testing.T) {
	cluster := call[message.DescribeClusterResponse](m.dialAs(t, 0, m.name+".topics"), 1, &message.DescribeClusterRequest{EndpointType: 1})
	expectEqual(t, "brokers", len(cluster.Brokers), len(m.brokers))
	for _, b := range cluster.Brokers {
		configs, err := m.topics.DescribeBrokerConfigs(t.Context(), int32(b.BrokerID))
		noErrors(t, err)
		noErrors(t, configs[0].Err)
		for _, key := range []string{"auto.create.topics.enable", "min.insync.replicas"} {
			if !slices.ContainsFunc(configs[0].Configs, func(c kadm.Config) bool { return c.Key == key && c.Value != nil }) {
				t.Errorf("broker %d has no value for %s", b.BrokerID, key)
			}
		}
	}
}

func (m strimziTeam) dialAs(t *testing.T, broker int, user string) *rawClient {
	return dialAs(t, m.brokers[broker].SASL, user, "secret")
}

func (m strimziTeam) declareTopic(t *testing.T) {
	ctx := t.Context()
	m.expectTopic(t, "unknown")
	created, err := m.topics.CreateTopic(ctx, 3, -1, map[string]*string{"cleanup.policy": new("compact")}, "orders")
	noErrors(t, err)
	expectEqual(t, "the topic has an ID for the status", created.ID != kadm.TopicID{}, true)
	m.expectTopic(t, "3 partitions, map[cleanup.policy:compact]")

	altered, err := m.topics.AlterTopicConfigs(ctx, []kadm.AlterConfig{
		{Op: kadm.SetConfig, Name: "retention.ms", Value: new("7200000")},
		{Op: kadm.DeleteConfig, Name: "cleanup.policy"},
	}, "orders")
	noErrors(t, err)
	noErrors(t, altered[0].Err)
	grown, err := m.topics.UpdatePartitions(ctx, 4, "orders")
	noErrors(t, err, grown.Error())
	m.expectTopic(t, "4 partitions, map[retention.ms:7200000]")

	// The operator asks for these if a resource's replicas differ from the topic's.
	moves, err := m.topics.ListPartitionReassignments(ctx, kadm.TopicsSet{"orders": {0: {}}})
	noErrors(t, err)
	expectEqual(t, "reassignments", len(moves.Sorted()), 0)
}

// expectTopic compares the operator's view of "orders" on each broker. The operator resets each
// config of the topic that the resource omits, so a default must not pass for one.
func (m strimziTeam) expectTopic(t *testing.T, want string) {
	t.Helper()
	for i := range m.brokers {
		p := m.dialAs(t, i, m.name+".topics")
		awaitView(t, m.name+"'s topic", want, func() string {
			topic := call[message.DescribeTopicPartitionsResponse](p, 0, &message.DescribeTopicPartitionsRequest{
				Topics: []message.DescribeTopicPartitionsTopic{{Name: "orders"}}, ResponsePartitionLimit: 2000,
			}).Topics[0]
			configs := call[message.DescribeConfigsResponse](p, 4, &message.DescribeConfigsRequest{
				Resources: []message.DescribeConfigsResource{{ResourceType: 2, ResourceName: "orders"}},
			}).Results[0]
			if topic.ErrorCode == kafka.UnknownTopicOrPartition && configs.ErrorCode == kafka.UnknownTopicOrPartition {
				return "unknown"
			}
			const dynamicTopicConfig = 1
			own := map[string]string{}
			for _, c := range configs.Configs {
				if c.ConfigSource == dynamicTopicConfig {
					own[c.Name] = deref(c.Value)
				}
			}
			return fmt.Sprint(len(topic.Partitions), " partitions, ", own)
		})
	}
}

// awaitView waits for a broker to learn of a change that was made through another.
func awaitView(t *testing.T, what, want string, view func() string) {
	t.Helper()
	var got string
	defer func() {
		if got != want {
			t.Logf("got %s", got)
		}
	}()
	eventually(t, what+" to be "+want, func() bool {
		got = view()
		return got == want
	})
}

// deleteRejectedTopics expects the only error after which the operator removes a resource's finalizer.
// The response is the same whether or not the broker stores a topic of that name.
func (m strimziTeam) deleteRejectedTopics(t *testing.T) {
	operator := dial(t, m.brokers[0].Plain)
	operator.newTopic("shop.shop.hidden")
	for _, name := range []string{"shop.pre", "shop.orders", "shop.hidden"} {
		_, err := m.topics.CreateTopic(t.Context(), 1, -1, nil, name)
		expectEqual(t, "creation of "+name, err, error(kerr.InvalidTopicException))
		deleted, _ := m.topics.DeleteTopic(t.Context(), name)
		expectEqual(t, "deletion of "+name, deleted.Err, error(kerr.UnknownTopicOrPartition))
		expectEqual(t, "its message", deleted.ErrMessage,
			fmt.Sprintf("topic name %q begins with the tenant's prefix, which the broker adds itself (leave out its first 5 characters)", name))
	}
	deleted, _ := m.topics.DeleteTopic(t.Context(), "bank.orders")
	expectEqual(t, "deletion of the other team's topic", deleted.Err, error(kerr.UnknownTopicOrPartition))
	m.expectTopic(t, "4 partitions, map[retention.ms:7200000]")
	_, err := kadm.NewClient(newClient(t, m.brokers[0].Plain)).DeleteTopic(t.Context(), "shop.shop.hidden")
	noErrors(t, err) // it was still there
}

// setQuotas names all four keys, and removes those that the resource lacks.
func (m strimziTeam) setQuotas(t *testing.T, user string, quotas map[string]float64) kafka.Code {
	var all []message.AlterClientQuotasOp
	for _, key := range []string{kafka.ProducerByteRate, kafka.ConsumerByteRate, kafka.RequestPercentage, kafka.ControllerMutationRate} {
		value, isSet := quotas[key]
		all = append(all, message.AlterClientQuotasOp{Key: key, Value: value, Remove: !isSet})
	}
	return m.dialAs(t, len(m.brokers)-1, m.name).alterAll(1, false, entry(user, all...))[0].ErrorCode
}

func (m strimziTeam) acls() []*kadm.ACLBuilder {
	allow := func(pattern kadm.ACLPattern) *kadm.ACLBuilder {
		return kadm.NewACLs().Allow("User:" + m.name + ".app").AllowHosts("*").ResourcePatternType(pattern).Operations(kadm.OpRead)
	}
	return []*kadm.ACLBuilder{allow(kadm.ACLPatternLiteral).Topics("orders", "*"), allow(kadm.ACLPatternPrefixed).Groups("billing")}
}

// declaredUser is what declareUser has sent. If a cache differs, the operator repeats its change forever.
func (m strimziTeam) declaredUser() string {
	return fmt.Sprintf("users [%[1]s.app], quotas map[user=\"%[1]s.app\":map[producer_byte_rate:2000]], "+
		"ACLs [User:%[1]s.app GROUP PREFIXED billing User:%[1]s.app TOPIC LITERAL * User:%[1]s.app TOPIC LITERAL orders]", m.name)
}

func (m strimziTeam) declareUser(t *testing.T) {
	user := m.name + ".app"
	m.expectCaches(t, "users [], quotas map[], ACLs []")
	for _, password := range []string{"first", "rotated"} {
		login := kadm.UpsertSCRAM{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password}
		altered, err := m.users.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{login})
		noErrors(t, err, altered.Error())
	}
	for _, quotas := range []map[string]float64{{kafka.ProducerByteRate: 1000, kafka.ConsumerByteRate: 1000}, {kafka.ProducerByteRate: 2000}} {
		expectEqual(t, "error of the quotas", m.setQuotas(t, user, quotas), kafka.NoError)
	}
	for _, acls := range m.acls() {
		results, err := m.users.CreateACLs(t.Context(), acls)
		noErrors(t, err)
		for _, r := range results {
			noErrors(t, r.Err)
		}
	}
	m.expectCaches(t, m.declaredUser())
}

func (m strimziTeam) exceedQuotaRights(t *testing.T) {
	const denied = kafka.ClusterAuthorizationFailed
	operator := dial(t, m.brokers[0].Plain)
	for _, key := range []string{kafka.RequestPercentage, kafka.ControllerMutationRate} {
		expectEqual(t, "setting "+key, m.setQuotas(t, "shop.app", map[string]float64{key: 50}), denied)
		operator.alter("shop.app", set(key, 50))
		expectEqual(t, "removing the operator's "+key, m.setQuotas(t, "shop.app", nil), denied)
		operator.alter("shop.app", unset(key))
	}
	for _, user := range []string{"bank.app", "bank.nobody"} {
		expectEqual(t, "removing the quotas of "+user, m.setQuotas(t, user, nil), denied)
		onlyUnset := m.dialAs(t, 0, m.name).alterAll(1, false, entry(user, unset(kafka.ControllerMutationRate)))
		expectEqual(t, "removing an unset key of "+user, onlyUnset[0].ErrorCode, denied)
	}
	m.expectCaches(t, m.declaredUser())
}

func (m strimziTeam) deleteResources(t *testing.T) {
	ctx, user := t.Context(), m.name+".app"
	_, err := m.topics.DeleteTopic(ctx, "orders")
	noErrors(t, err)
	altered, err := m.users.AlterUserSCRAMs(ctx, []kadm.DeleteSCRAM{{User: user, Mechanism: kadm.ScramSha512}}, nil)
	noErrors(t, err, altered.Error())
	expectEqual(t, "error of the quotas' removal", m.setQuotas(t, user, nil), kafka.NoError)
	for _, acls := range m.acls() {
		results, err := m.users.DeleteACLs(ctx, acls)
		noErrors(t, err)
		for _, r := range results {
			noErrors(t, r.Err)
		}
	}
}

// expectCaches lists everything, as the User Operator does. It deletes each user that it finds there
// without a resource, so the lists must have nothing of another team.
func (m strimziTeam) expectCaches(t *testing.T, want string) {
	t.Helper()
	ctx := t.Context()
	p := m.dialAs(t, 0, m.name)
	everything := kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations(kadm.OpAny).
		Allow().AllowHosts().Deny().DenyHosts()
	awaitView(t, m.name+"'s users", want, func() string {
		users, err := m.users.DescribeUserSCRAMs(ctx)
		noErrors(t, err, users.Error())
		results, err := m.users.DescribeACLs(ctx, everything)
		noErrors(t, err)
		var acls []string
		for _, r := range results {
			noErrors(t, r.Err)
			for _, a := range r.Described {
				acls = append(acls, fmt.Sprintf("%s %s %s %s", a.Principal, a.Type, a.Pattern, a.Name))
			}
		}
		slices.Sort(acls)
		return fmt.Sprintf("users %v, quotas %v, ACLs %v", slices.Sorted(maps.Keys(users)), p.allQuotas(), acls)
	})
}
