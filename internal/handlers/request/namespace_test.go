package request_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/quota/policy"
)

func TestEveryAPIHasARuleForNamespaces(t *testing.T) {
	r := WithNamespaces(t)
	for _, route := range r.Routes() {
		switch route.NamespaceRule() {
		case request.NoRule:
			t.Errorf("%s is not in namespaceRules", route.Name)
		case request.ClusterWide:
			req := route.NewRequest()
			codec.Fill(route.Max, route.IsFlexible(route.Max), nil, req)
			resp := r.SessionOf("shop").Send(route.Key, route.Max, req).Message
			if got := fmt.Sprintf("%+v", resp); !strings.Contains(got, "CLUSTER_AUTHORIZATION_FAILED") {
				t.Errorf("%s: got %s, want CLUSTER_AUTHORIZATION_FAILED", route.Name, got)
			}
		}
	}
	r.Route(kafka.KeyMetadata).SetNamespaceRule(request.NoRule)
	r.SessionOf("bob").Send(kafka.KeyMetadata, 12, &message.MetadataRequest{})
	if _, err := r.SessionOf("shop").Try(kafka.KeyMetadata, 12, &message.MetadataRequest{}); err == nil {
		t.Error("an API without a rule was served")
	}
}

func TestConnectionStaysInItsNamespace(t *testing.T) {
	for _, ops := range []string{"@shop.namespace=false", "@shop.prefix=store.", "@shop.users=shop @bank.users+=shop.app"} {
		r := WithNamespaces(t)
		member := r.SessionOf("shop.app")
		member.Send(kafka.KeyMetadata, 12, &message.MetadataRequest{})
		WantStart(t, ops, AlterBroker(r.SessionOf("admin"), "", ops), "0 ")
		if _, err := member.Try(kafka.KeyMetadata, 12, &message.MetadataRequest{}); err == nil || !r.Closed[len(r.Closed)-1](member.Session) {
			t.Errorf("%s: the connection was served, or not closed", ops)
		}
	}
}

func TestNamespaceRules(t *testing.T) {
	r := WithNamespaces(t)
	CreateACLs(r.SessionOf("admin"), Rule("User:ops", kafka.OpAll, kafka.ResourceCluster, kafka.Cluster.Name))
	WantStart(t, "caller", AlterBroker(r.SessionOf("ops"), "", "@shop.users+=ops"), "40 @shop.users: this would put User:ops itself")
	WantStart(t, "no prefix", AlterBroker(r.SessionOf("ops"), "", "@a.users=a @a.namespace=true"), "40 @a.namespace: a namespace needs a prefix")
	WantStart(t, "member", AlterBroker(r.SessionOf("shop"), "", "@shop.namespace=false"), "31 User:shop is in a namespace")
	WantStart(t, "no authorizer", AlterBroker(NewFixture(t).Connect(PlainListener), "", "@a.users=a @a.prefix=a. @a.namespace=true"),
		"40 @a.namespace: this needs an authorizer")
}

func TestMemberReadsWhatConsolesNeed(t *testing.T) {
	r := WithNamespaces(t)
	member := r.SessionOf("shop.app")
	r.Commit(metadata.GroupConfigsSet{Group: "shop.g", Configs: map[string]string{"consumer.session.timeout.ms": "50000"}},
		metadata.GroupConfigsSet{Group: "bank.g", Configs: map[string]string{"consumer.session.timeout.ms": "50000"}})
	r.DiskSpace = func() (total, free int64, err error) { return 100, 50, nil }
	dir := member.Send(kafka.KeyDescribeLogDirs, 4, &message.DescribeLogDirsRequest{}).Message.(*message.DescribeLogDirsResponse).Results[0]
	if len(dir.Topics) != 1 || dir.Topics[0].Name != "orders" || dir.UsableBytes != -1 {
		t.Errorf("got the log directory %+v, want only orders and no free space", dir)
	}
	listed := member.Send(kafka.KeyListConfigResources, 1, &message.ListConfigResourcesRequest{}).Message.(*message.ListConfigResourcesResponse)
	WantList(t, "config resources", []string{fmt.Sprint(listed.ConfigResources)}, "[{g 32} {1 4} {orders 2}]")
	WantList(t, "broker configs", []string{DescribeBroker(member, "1", "num.partitions max.connection.creation.rate @bank.users @shop.prefix")},
		"0 num.partitions=1(5,3,fixed) @shop.prefix=shop.(3,2)")

	CreateACLs(r.SessionOf("admin"), Rule("User:shop.app", kafka.OpAll, kafka.ResourceCluster, kafka.Cluster.Name, Deny))
	WantList(t, "after a DENY rule", []string{DescribeBroker(member, "1", "num.partitions")}, "31")
	expect := member.Send(kafka.KeyDescribeLogDirs, 4, &message.DescribeLogDirsRequest{}).Message.(*message.DescribeLogDirsResponse)
	WantList(t, "log directories after it", []kafka.Code{expect.ErrorCode}, NoRight)
	quorum := member.Send(kafka.KeyDescribeQuorum, 2, &message.DescribeQuorumRequest{}).Message.(*message.DescribeQuorumResponse)
	WantList(t, "quorum after it", []kafka.Code{quorum.ErrorCode}, NoRight)
}

func TestAdminOfANamespaceSharesTopics(t *testing.T) {
	r := WithNamespaces(t)
	admin, operator := r.SessionOf("shop"), r.SessionOf("admin")
	WantList(t, "created", CreateACLs(admin,
		Rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "*"), Rule("User:bank", kafka.OpRead, kafka.ResourceTopic, "orders"),
		Rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "shop.orders"), Rule("User:bob", kafka.OpRead, kafka.ResourceTopic, ""),
		Rule("User:bob", kafka.OpAlter, kafka.ResourceCluster, kafka.Cluster.Name),
	), 0, 0, kafka.InvalidRequest, kafka.InvalidRequest, NoRight)
	topics := EveryACL
	topics.ResourceTypeFilter = int8(kafka.ResourceTopic)
	WantList(t, "stored", ListACLs(operator, topics), "2 shop. 4: User:bob * 3 3", "2 shop.orders 3: User:bank * 3 3")
	WantList(t, "listed", ListACLs(admin, EveryACL), "2 * 3: User:bob * 3 3", "2 orders 3: User:bank * 3 3")
	topics.ResourceNameFilter, topics.PatternTypeFilter = new("other"), int8(kafka.PatternMatch)
	WantList(t, "matching", ListACLs(admin, topics), "2 * 3: User:bob * 3 3")
	WantList(t, "outsider", TopicNames(r.SessionOf("bob")), "shop.orders")
	WantList(t, "another namespace", TopicNames(r.SessionOf("bank")), "orders")
	if deleted := DeleteEveryACL(admin).MatchingACLs; len(deleted) != 2 || deleted[0].ResourceName != "*" || len(TopicNames(r.SessionOf("bob"))) > 0 {
		t.Errorf("deleted %+v", deleted)
	}
}

// New connections wait for the debt of a topic rule before their request is read.
func TestTopicRulesAdmitByStoredName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := WithNamespaces(t)
		CreateACLs(r.SessionOf("admin"), Rule("User:bank", kafka.OpWrite, kafka.ResourceTopic, "*"))
		r.Quotas.SetPolicy(&policy.Policy{Topics: []policy.Topic{{Name: "shop.*", Produce: 1000}}})
		orders, _ := r.Metadata.Image().Topic("shop.orders")
		r.SessionOf("shop").Produce(9, "orders", orders.ID, Batch(strings.Repeat("v", 100_000)))
		anyWaits := func(user string, version int16) (waits bool) {
			for range 40 {
				_, wait := r.SessionOf(user).Admit(kafka.KeyProduce, version, ProduceTo("orders", orders.ID, 0, -1, Batch("v")))
				waits = waits || wait > 0
			}
			return waits
		}
		WantList(t, "bank by name, bank by a foreign ID, shop", []bool{anyWaits("bank", 9), anyWaits("bank", 13), anyWaits("shop", 9)}, false, false, true)
		r.Stop()
	})
}
