package handlers

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/group"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/quota/policy"
	"kaasd/internal/server"
)

// withNamespaces returns a broker whose tenants shop and bank have namespaces, each with the topic
// orders. The admin of shop is also allowed everything on the cluster.
func withNamespaces(t *testing.T) *fixture {
	r := newTenantFixture(t)
	for _, name := range []string{"shop", "bank"} {
		tenant := team(name, name)
		tenant.Configs["namespace"] = "true"
		r.commit(tenant)
		r.topic(name+".orders", 1)
	}
	createACLs(r.sessionOf("admin"), rule("User:shop", kafka.OpAll, kafka.ResourceCluster, kafka.Cluster.Name))
	return r
}

func TestEveryAPIHasARuleForNamespaces(t *testing.T) {
	r := withNamespaces(t)
	for _, route := range r.Routes.InOrder {
		switch route.InNamespace {
		case request.NoRule:
			t.Errorf("%s is not in namespaceRules", route.Name)
		case request.ClusterWide:
			req := route.NewRequest()
			codec.Fill(route.Max, route.IsFlexible(route.Max), nil, req)
			resp := r.sessionOf("shop").send(route.Key, route.Max, req).message
			if got := fmt.Sprintf("%+v", resp); !strings.Contains(got, "CLUSTER_AUTHORIZATION_FAILED") {
				t.Errorf("%s: got %s, want CLUSTER_AUTHORIZATION_FAILED", route.Name, got)
			}
		}
	}
	r.Routes.Find(kafka.KeyMetadata).InNamespace = request.NoRule
	r.sessionOf("bob").send(kafka.KeyMetadata, 12, &message.MetadataRequest{})
	if _, err := r.sessionOf("shop").try(kafka.KeyMetadata, 12, &message.MetadataRequest{}); err == nil {
		t.Error("an API without a rule was served")
	}
}

func TestConnectionStaysInItsNamespace(t *testing.T) {
	for _, ops := range []string{"@shop.namespace=false", "@shop.prefix=store.", "@shop.users=shop @bank.users+=shop.app"} {
		r := withNamespaces(t)
		member := r.sessionOf("shop.app")
		member.send(kafka.KeyMetadata, 12, &message.MetadataRequest{})
		wantStart(t, ops, alterBroker(r.sessionOf("admin"), "", ops), "0 ")
		if _, err := member.try(kafka.KeyMetadata, 12, &message.MetadataRequest{}); err == nil || !r.closed[len(r.closed)-1](member.session) {
			t.Errorf("%s: the connection was served, or not closed", ops)
		}
	}
}

func TestNamespaceRules(t *testing.T) {
	r := withNamespaces(t)
	createACLs(r.sessionOf("admin"), rule("User:ops", kafka.OpAll, kafka.ResourceCluster, kafka.Cluster.Name))
	wantStart(t, "caller", alterBroker(r.sessionOf("ops"), "", "@shop.users+=ops"), "40 @shop.users: this would put User:ops itself")
	wantStart(t, "no prefix", alterBroker(r.sessionOf("ops"), "", "@a.users=a @a.namespace=true"), "40 @a.namespace: a namespace needs a prefix")
	wantStart(t, "member", alterBroker(r.sessionOf("shop"), "", "@shop.namespace=false"), "31 User:shop is in a namespace")
	wantStart(t, "no authorizer", alterBroker(newFixture(t).connect(plainListener), "", "@a.users=a @a.prefix=a. @a.namespace=true"),
		"40 @a.namespace: this needs an authorizer")
}

func TestMemberCreatesTopics(t *testing.T) {
	r := withNamespaces(t)
	r.topic("shop_taken", 1)
	for name, want := range map[string]string{
		"events":                 "0 ",
		"orders":                 `36 topic "orders" already exists`,
		"shop.events":            `17 topic name "shop.events" begins with the tenant's prefix`,
		strings.Repeat("x", 245): "17 the topic name has 245 characters; the maximum in this namespace is 244",
		"..":                     `17 topic name ".." is not allowed`,
		"__consumer_offsets":     `36 internal topic "__consumer_offsets" already exists`,
		"__kaasd_x":              `17 topic name "__kaasd_x" is reserved`,
		"taken":                  `17 topic name "taken" is not available`,
	} {
		var resp message.CreateTopicsResponse
		req := &message.CreateTopicsRequest{Topics: []message.CreateTopicsTopic{{Name: name, NumPartitions: 1, ReplicationFactor: 1}}}
		r.sessionOf("shop.app").get(kafka.KeyCreateTopics, 7, req, &resp)
		got := resp.Topics[0]
		wantStart(t, name, fmt.Sprintf("%s %d %s", got.Name, got.ErrorCode, deref(got.ErrorMessage)), name+" "+want)
	}
	var described message.MetadataResponse
	req := &message.MetadataRequest{AllowAutoTopicCreation: true}
	for _, name := range []string{"auto", "shop.auto", "__consumer_offsets", "__transaction_state"} {
		req.Topics = append(req.Topics, message.MetadataRequestTopic{Name: &name})
	}
	r.sessionOf("shop.app").get(kafka.KeyMetadata, 12, req, &described)
	var codes []kafka.Code
	for _, topic := range described.Topics {
		codes = append(codes, topic.ErrorCode)
	}
	wantList(t, "auto-creation", codes, 0, kafka.InvalidTopic, kafka.UnknownTopicOrPartition, kafka.UnknownTopicOrPartition)
	r.topic("shop.shop.old", 1)
	wantList(t, "member's topics", topicNames(r.sessionOf("shop")), "auto", "events", "orders")
	wantList(t, "operator's topics", topicNames(r.sessionOf("admin")), "bank.orders", "shop.auto", "shop.events", "shop.orders", "shop.shop.old", "shop_taken")
}

func TestForeignTopicCannotBeDeletedByID(t *testing.T) {
	r := withNamespaces(t)
	foreign, _ := r.Metadata.Image().Topic("bank.orders")
	req := &message.DeleteTopicsRequest{Topics: []message.DeleteTopicsTopic{{TopicID: foreign.ID}, {TopicID: group.LogID}}}
	for _, result := range r.sessionOf("shop").send(kafka.KeyDeleteTopics, 6, req).message.(*message.DeleteTopicsResponse).Responses {
		wantList(t, "error", []kafka.Code{result.ErrorCode}, kafka.UnknownTopicID)
	}
}

func topicNames(p *peer) (names []string) {
	for _, topic := range p.send(kafka.KeyMetadata, 12, &message.MetadataRequest{}).message.(*message.MetadataResponse).Topics {
		names = append(names, *topic.Name)
	}
	return names
}

func TestMemberReadsWhatConsolesNeed(t *testing.T) {
	r := withNamespaces(t)
	member := r.sessionOf("shop.app")
	r.commit(metadata.GroupConfigsSet{Group: "shop.g", Configs: map[string]string{"consumer.session.timeout.ms": "50000"}},
		metadata.GroupConfigsSet{Group: "bank.g", Configs: map[string]string{"consumer.session.timeout.ms": "50000"}})
	r.DiskSpace = func() (total, free int64, err error) { return 100, 50, nil }
	dir := member.send(kafka.KeyDescribeLogDirs, 4, &message.DescribeLogDirsRequest{}).message.(*message.DescribeLogDirsResponse).Results[0]
	if len(dir.Topics) != 1 || dir.Topics[0].Name != "orders" || dir.UsableBytes != -1 {
		t.Errorf("got the log directory %+v, want only orders and no free space", dir)
	}
	listed := member.send(kafka.KeyListConfigResources, 1, &message.ListConfigResourcesRequest{}).message.(*message.ListConfigResourcesResponse)
	wantList(t, "config resources", []string{fmt.Sprint(listed.ConfigResources)}, "[{g 32} {1 4} {orders 2}]")
	wantList(t, "broker configs", []string{describeBroker(member, "1", "num.partitions max.connection.creation.rate @bank.users @shop.prefix")},
		"0 num.partitions=1(5,3,fixed) @shop.prefix=shop.(3,2)")

	createACLs(r.sessionOf("admin"), rule("User:shop.app", kafka.OpAll, kafka.ResourceCluster, kafka.Cluster.Name, deny))
	wantList(t, "after a DENY rule", []string{describeBroker(member, "1", "num.partitions")}, "31")
	expect := member.send(kafka.KeyDescribeLogDirs, 4, &message.DescribeLogDirsRequest{}).message.(*message.DescribeLogDirsResponse)
	wantList(t, "log directories after it", []kafka.Code{expect.ErrorCode}, noRight)
	quorum := member.send(kafka.KeyDescribeQuorum, 2, &message.DescribeQuorumRequest{}).message.(*message.DescribeQuorumResponse)
	wantList(t, "quorum after it", []kafka.Code{quorum.ErrorCode}, noRight)
}

func TestAdminOfANamespaceSharesTopics(t *testing.T) {
	r := withNamespaces(t)
	admin, operator := r.sessionOf("shop"), r.sessionOf("admin")
	wantList(t, "created", createACLs(admin,
		rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "*"), rule("User:bank", kafka.OpRead, kafka.ResourceTopic, "orders"),
		rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "shop.orders"), rule("User:bob", kafka.OpRead, kafka.ResourceTopic, ""),
		rule("User:bob", kafka.OpAlter, kafka.ResourceCluster, kafka.Cluster.Name),
	), 0, 0, kafka.InvalidRequest, kafka.InvalidRequest, noRight)
	topics := everyACL
	topics.ResourceTypeFilter = int8(kafka.ResourceTopic)
	wantList(t, "stored", listACLs(operator, topics), "2 shop. 4: User:bob * 3 3", "2 shop.orders 3: User:bank * 3 3")
	wantList(t, "listed", listACLs(admin, everyACL), "2 * 3: User:bob * 3 3", "2 orders 3: User:bank * 3 3")
	topics.ResourceNameFilter, topics.PatternTypeFilter = new("other"), int8(kafka.PatternMatch)
	wantList(t, "matching", listACLs(admin, topics), "2 * 3: User:bob * 3 3")
	wantList(t, "outsider", topicNames(r.sessionOf("bob")), "shop.orders")
	wantList(t, "another namespace", topicNames(r.sessionOf("bank")), "orders")
	if deleted := deleteEveryACL(admin).MatchingACLs; len(deleted) != 2 || deleted[0].ResourceName != "*" || len(topicNames(r.sessionOf("bob"))) > 0 {
		t.Errorf("deleted %+v", deleted)
	}
}

func TestFetchSessionBelongsToItsUser(t *testing.T) {
	r := withNamespaces(t)
	fetch := func(user string, id, epoch int32) *message.FetchResponse {
		req := fetchFrom("orders", kafka.TopicID{}, 0, 0)
		req.SessionID, req.SessionEpoch, req.MaxWaitMs = id, epoch, 0
		return r.sessionOf(user).send(kafka.KeyFetch, 12, req).message.(*message.FetchResponse)
	}
	id := fetch("bank", 0, 0).SessionID
	fetch("shop", id, -1)
	wantList(t, "errors", []kafka.Code{fetch("shop", id, 1).ErrorCode, fetch("bank", id, 1).ErrorCode}, kafka.FetchSessionIDNotFound, 0)
}

func consumerMetadata(topic string) []byte {
	return (&kmsg.ConsumerMemberMetadata{Version: 1, Topics: []string{topic}}).AppendTo(nil)
}

func consumerAssignment(topic string) []byte {
	return (&kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: topic, Partitions: []int32{0}}}}).AppendTo(nil)
}

// joinAlone makes p the only member of the group g, and assigns orders to it.
func joinAlone(t *testing.T, p *peer, protocolType string) *message.SyncGroupRequest {
	joined := p.send(kafka.KeyJoinGroup, 3, &message.JoinGroupRequest{
		GroupID: "g", SessionTimeoutMs: 60_000, RebalanceTimeoutMs: 60_000, ProtocolType: protocolType,
		Protocols: []message.JoinGroupProtocol{{Name: "range", Metadata: consumerMetadata("orders")}},
	}).message.(*message.JoinGroupResponse)
	wantList(t, "leader's metadata", joined.Members[0].Metadata, consumerMetadata("orders")...)
	sync := &message.SyncGroupRequest{GroupID: "g", GenerationID: joined.GenerationID, MemberID: joined.MemberID,
		Assignments: []message.SyncGroupAssignment{{MemberID: joined.MemberID, Assignment: consumerAssignment("orders")}}}
	wantList(t, "assignment", p.send(kafka.KeySyncGroup, 3, sync).message.(*message.SyncGroupResponse).Assignment, consumerAssignment("orders")...)
	return sync
}

func TestClassicMetadataHasEachReadersNames(t *testing.T) {
	for protocolType, stored := range map[string]string{"consumer": "shop.orders", "connect": "orders"} {
		r := withNamespaces(t)
		joinAlone(t, r.sessionOf("shop.app"), protocolType)
		for _, c := range []struct{ user, group, topic string }{{"shop", "g", "orders"}, {"admin", "shop.g", stored}} {
			req := &message.DescribeGroupsRequest{Groups: []string{c.group}}
			m := r.sessionOf(c.user).send(kafka.KeyDescribeGroups, 5, req).message.(*message.DescribeGroupsResponse).Groups[0].Members[0]
			wantList(t, c.user+" reads the subscription", m.MemberMetadata, consumerMetadata(c.topic)...)
			wantList(t, c.user+" reads the assignment", m.MemberAssignment, consumerAssignment(c.topic)...)
		}
	}
}

// The coordinator decides by the same names which offsets may expire and which may be deleted.
func TestCoordinatorSeesTheSubscriptionsOfANamespace(t *testing.T) {
	r := withNamespaces(t)
	member := r.sessionOf("shop.app")
	sync := joinAlone(t, member, "consumer")
	expectSubscribed := func(when string) {
		t.Helper()
		req := &message.OffsetDeleteRequest{GroupID: "g", Topics: []message.OffsetDeleteTopic{{Name: "orders", Partitions: make([]message.OffsetDeletePartition, 1)}}}
		resp := member.send(kafka.KeyOffsetDelete, 0, req).message.(*message.OffsetDeleteResponse)
		wantList(t, when, []kafka.Code{resp.Topics[0].Partitions[0].ErrorCode}, kafka.GroupSubscribedToTopic)
	}
	expectSubscribed("classic group")

	r.topic("shop.other", 1)
	r.topic("other", 1)
	heartbeat := &message.ConsumerGroupHeartbeatRequest{GroupID: "g", MemberID: "new", RebalanceTimeoutMs: 60_000,
		SubscribedTopicRegex: new("oth.*|shop.*"), TopicPartitions: []message.ConsumerGroupHeartbeatTopic{}}
	joined := member.send(kafka.KeyConsumerGroupHeartbeat, 1, heartbeat).message.(*message.ConsumerGroupHeartbeatResponse)
	other, _ := r.Metadata.Image().Topic("shop.other")
	wantList(t, "assignment by pattern", joined.Assignment.TopicPartitions, message.ConsumerGroupHeartbeatTopic{TopicID: other.ID, Partitions: []int32{0}})
	expectSubscribed("converted group")
	sync.Assignments = nil
	wantList(t, "classic member's assignment", member.send(kafka.KeySyncGroup, 3, sync).message.(*message.SyncGroupResponse).Assignment,
		append(bytes.TrimSuffix(consumerAssignment("orders"), []byte{255, 255, 255, 255}), 0, 0, 0, 0)...) // with empty user data
}

func TestStreamsGroupInANamespace(t *testing.T) {
	r := withNamespaces(t)
	join := func(group, source string) string {
		req := &message.StreamsGroupHeartbeatRequest{
			GroupID: group, MemberID: "m", RebalanceTimeoutMs: 60_000, ProcessID: new("p"),
			ActiveTasks: []message.StreamsTasks{}, StandbyTasks: []message.StreamsTasks{}, WarmupTasks: []message.StreamsTasks{},
			Topology: &message.StreamsTopology{Subtopologies: []message.StreamsSubtopology{
				{SubtopologyID: "0", SourceTopics: []string{source}, StateChangelogTopics: []message.StreamsTopicInfo{{Name: "log"}}},
			}},
		}
		resp := r.sessionOf("shop.app").send(kafka.KeyStreamsGroupHeartbeat, 0, req).message.(*message.StreamsGroupHeartbeatResponse)
		return fmt.Sprintf("%d %s%v", resp.ErrorCode, deref(resp.ErrorMessage), resp.Status)
	}
	wantStart(t, "missing source", join("a", "missing"), `0 (null)[{1 source topics do not exist: "missing"}`)
	wantStart(t, "prefixed source", join("b", "shop.orders"), `130 topic name "shop.orders" begins with`)
	wantStart(t, "missing changelog", join("c", "orders"), `0 (null)[{3 internal topics do not exist: "log"; they have now been created}`)
	wantList(t, "topics", topicNames(r.sessionOf("admin")), "bank.orders", "shop.log", "shop.orders")
}

// The records stay a range of the log, which the server can pass to sendfile.
func TestFetchInANamespaceCopiesNoRecords(t *testing.T) {
	r := withNamespaces(t)
	wantFetchWithoutCopy(t, r.sessionOf("shop.app"), r.sessionOf("shop.app"), "orders")
	runImport(t, func(t *testing.T, r importFixture) { wantFetchWithoutCopy(t, r.sessionOf("bank"), r.reader(), "t") })
}

func wantFetchWithoutCopy(t *testing.T, owner, member *peer, topic string) {
	const size = 100 << 10
	owner.produce(9, "orders", kafka.TopicID{}, batch(strings.Repeat("v", size)))
	req := fetchFrom(topic, kafka.TopicID{}, 0, 0)
	response, err := member.session.Serve(t.Context(), &server.Request{Frame: member.frame(kafka.KeyFetch, 12, req), Received: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	frame := response.Payload.(*codec.Frame)
	defer frame.Release()
	if frame.Size() < size || len(frame.Head()) > 200 {
		t.Errorf("got %d of %d bytes in memory, want the records to stay outside", len(frame.Head()), frame.Size())
	}
}

// New connections wait for the debt of a topic rule before their request is read.
func TestTopicRulesAdmitByStoredName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := withNamespaces(t)
		createACLs(r.sessionOf("admin"), rule("User:bank", kafka.OpWrite, kafka.ResourceTopic, "*"))
		r.Quotas.SetPolicy(&policy.Policy{Topics: []policy.Topic{{Name: "shop.*", Produce: 1000}}})
		orders, _ := r.Metadata.Image().Topic("shop.orders")
		r.sessionOf("shop").produce(9, "orders", orders.ID, batch(strings.Repeat("v", 100_000)))
		anyWaits := func(user string, version int16) (waits bool) {
			for range 40 {
				_, wait := r.sessionOf(user).admit(kafka.KeyProduce, version, produceTo("orders", orders.ID, 0, -1, batch("v")))
				waits = waits || wait > 0
			}
			return waits
		}
		wantList(t, "bank by name, bank by a foreign ID, shop", []bool{anyWaits("bank", 9), anyWaits("bank", 13), anyWaits("shop", 9)}, false, false, true)
		r.stop()
	})
}
