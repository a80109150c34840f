package topicapi_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec/message"
	"kaasd/internal/group"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
)

// assignedTopic adds a manual assignment. Each slice is a partition index followed by
// its brokers.
func assignedTopic(name string, partitions int32, factor int16, brokers ...[]int32) message.CreateTopicsTopic {
	t := NewTopic(name, partitions, factor)
	for _, b := range brokers {
		t.Assignments = append(t.Assignments, message.CreateTopicsAssignment{PartitionIndex: b[0], BrokerIDs: b[1:]})
	}
	return t
}

func TestCreateTopics(t *testing.T) {
	for _, c := range []struct {
		name   string
		setup  func(*Setup)
		topics []message.CreateTopicsTopic
		want   []string // name, code, partitions, replication factor
	}{
		{"plain", nil, []message.CreateTopicsTopic{NewTopic("x", 3, 1)}, []string{"x 0 3 1"}},
		{"the broker's defaults", WithProperties(map[string]string{"num.partitions": "6"}), []message.CreateTopicsTopic{NewTopic("x", -1, -1)}, []string{"x 0 6 1"}},
		{"a default factor of 3", WithProperties(map[string]string{"default.replication.factor": "3"}), []message.CreateTopicsTopic{NewTopic("x", 1, -1)}, []string{"x 38 -1 -1"}},
		{"no partitions", nil, []message.CreateTopicsTopic{NewTopic("x", 0, 1), NewTopic("y", -2, 1)}, []string{"x 37 -1 -1", "y 37 -1 -1"}},
		{"too many partitions", nil, []message.CreateTopicsTopic{NewTopic("x", 1<<31-1, 1)}, []string{"x 37 -1 -1"}},
		{"other factors", nil, []message.CreateTopicsTopic{NewTopic("x", 1, 0), NewTopic("y", 1, -2), NewTopic("z", 1, 3)},
			[]string{"x 38 -1 -1", "y 38 -1 -1", "z 38 -1 -1"}},
		{"existence is checked before counts", nil, []message.CreateTopicsTopic{NewTopic("there", 0, 7)}, []string{"there 36 -1 -1"}},
		{"names", nil, []message.CreateTopicsTopic{NewTopic("", 1, 1), NewTopic("a b", 1, 1), NewTopic("..", 1, 1), NewTopic(strings.Repeat("x", 250), 1, 1), NewTopic("__kaasd_metadata", 1, 1)},
			[]string{" 17 -1 -1", "a b 17 -1 -1", ".. 17 -1 -1", strings.Repeat("x", 250) + " 17 -1 -1", "__kaasd_metadata 17 -1 -1"}},
		{"collisions", nil, []message.CreateTopicsTopic{NewTopic("dot.ted", 1, 1), NewTopic("p.q_r", 1, 1), NewTopic("p_q.r", 1, 1)},
			[]string{"dot.ted 17 -1 -1", "p.q_r 0 1 1", "p_q.r 17 -1 -1"}},
		{"twice", nil, []message.CreateTopicsTopic{NewTopic("x", 1, 1), NewTopic("y", 1, 1), NewTopic("x", 2, 1)}, []string{"x 42 -1 -1", "y 0 1 1"}},
		{"configs", nil, []message.CreateTopicsTopic{NewTopic("x", 1, 1, "retention.ms=1"), NewTopic("y", 1, 1, "bogus=1"), NewTopic("z", 1, 1, "retention.ms=abc"),
			NewTopic("n", 1, 1, "retention.ms"), NewTopic("c", 1, 1, "cleanup.policy=compact"), NewTopic("cd", 1, 1, "cleanup.policy=compact,delete")},
			[]string{"x 0 1 1", "y 40 -1 -1", "z 40 -1 -1", "n 40 -1 -1", "c 0 1 1", "cd 0 1 1"}},
		{"a config twice", nil, []message.CreateTopicsTopic{NewTopic("x", 1, 1, "retention.ms=1", "retention.ms=2")}, []string{"x 0 1 1"}},
		{"assignment", nil, []message.CreateTopicsTopic{assignedTopic("x", -1, -1, []int32{1, 1}, []int32{0, 1})}, []string{"x 0 2 1"}},
		{"assignment with counts", nil, []message.CreateTopicsTopic{assignedTopic("x", 1, -1, []int32{0, 1}), assignedTopic("y", -1, 1, []int32{0, 1})}, []string{"x 42 -1 -1", "y 42 -1 -1"}},
		{"bad assignments", nil, []message.CreateTopicsTopic{
			assignedTopic("gap", -1, -1, []int32{0, 1}, []int32{2, 1}), assignedTopic("twice", -1, -1, []int32{0, 1}, []int32{0, 1}),
			assignedTopic("elsewhere", -1, -1, []int32{0, 2}), assignedTopic("two", -1, -1, []int32{0, 1, 1}), assignedTopic("none", -1, -1, []int32{0}), assignedTopic("below", -1, -1, []int32{-1, 1})},
			[]string{"gap 39 -1 -1", "twice 39 -1 -1", "elsewhere 39 -1 -1", "two 39 -1 -1", "none 39 -1 -1", "below 39 -1 -1"}},
		{"not allowed", WithAuthorizer("CREATE TOPIC:x", "DESCRIBE_CONFIGS TOPIC:x", "CREATE TOPIC:blind"),
			[]message.CreateTopicsTopic{NewTopic("x", 1, 1), NewTopic("y", 1, 1), NewTopic("blind", 1, 1)}, []string{"x 0 1 1", "y 29 -1 -1", "blind 0 -1 -1"}},
		{"nothing", nil, nil, []string{}},
	} {
		for _, validate := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, validate only %v", c.name, validate), func(t *testing.T) {
				r := NewFixture(t, func(s *Setup) {
					if c.setup != nil {
						c.setup(s)
					}
				})
				r.Topic("there", 1)
				r.Topic("dot_ted", 1)
				var resp message.CreateTopicsResponse
				r.Connect(PlainListener).Get(kafka.KeyCreateTopics, 7, &message.CreateTopicsRequest{Topics: c.topics, ValidateOnly: validate}, &resp)
				got := []string{}
				for _, topic := range resp.Topics {
					got = append(got, fmt.Sprintf("%s %d %d %d", topic.Name, topic.ErrorCode, topic.NumPartitions, topic.ReplicationFactor))
					created, ok := r.Metadata.Image().Topic(topic.Name)
					if want := topic.ErrorCode == 0 && !validate || topic.ErrorCode == 36 || topic.Name == "dot_ted"; ok != want {
						t.Errorf("%s: exists = %v, want %v", topic.Name, ok, want)
					} else if ok && topic.ErrorCode == 0 && created.ID != topic.TopicID {
						t.Errorf("%s: the response has the wrong topic ID", topic.Name)
					}
					if (topic.ErrorMessage == nil) != (topic.ErrorCode == 0) {
						t.Errorf("%s: code %d with the message %q", topic.Name, topic.ErrorCode, Deref(topic.ErrorMessage))
					}
				}
				if diff := cmp.Diff(c.want, got); diff != "" {
					t.Error(diff)
				}
			})
		}
	}
}

func TestCreateTopicsReturnsConfigs(t *testing.T) {
	r := NewFixture(t)
	var resp message.CreateTopicsResponse
	r.Connect(PlainListener).Get(kafka.KeyCreateTopics, 5, &message.CreateTopicsRequest{Topics: []message.CreateTopicsTopic{NewTopic("x", 1, 1, "retention.ms= 5 ")}}, &resp)
	configs := resp.Topics[0].Configs
	if len(configs) != len(metadata.TopicProperties)-1 { // internal.segment.bytes is hidden
		t.Fatalf("got %d configs", len(configs))
	}
	for _, config := range configs {
		want, source := "", int8(metadata.FromDefault)
		if p, _ := metadata.TopicProperty(config.Name); p != nil {
			want = p.Default
		}
		if config.Name == "retention.ms" {
			want, source = "5", int8(metadata.FromTopic)
		}
		if Deref(config.Value) != want || config.ConfigSource != source || config.ReadOnly {
			t.Errorf("got %+v with %q, want %q", config, Deref(config.Value), want)
		}
	}
	var blind message.CreateTopicsResponse
	NewFixture(t, WithAuthorizer("CREATE TOPIC:x")).Connect(PlainListener).Get(kafka.KeyCreateTopics, 5,
		&message.CreateTopicsRequest{Topics: []message.CreateTopicsTopic{NewTopic("x", 1, 1)}}, &blind)
	if got := blind.Topics[0]; got.ErrorCode != 0 || got.TopicConfigErrorCode != kafka.TopicAuthorizationFailed || len(got.Configs) != 0 {
		t.Errorf("got %+v", got)
	}
}

func TestDeleteTopics(t *testing.T) {
	id := kafka.TopicID{7}
	for _, c := range []struct {
		name    string
		version int16
		setup   func(*Setup)
		req     message.DeleteTopicsRequest
		want    []string // name, code
		left    []string
	}{
		{"by name", 6, nil, message.DeleteTopicsRequest{Topics: ByName("a", "x")}, []string{"a 0", "x 3"}, []string{"b", "c"}},
		{"old versions", 1, nil, message.DeleteTopicsRequest{TopicNames: []string{"a", "x", "c"}}, []string{"a 0", "x 3", "c 0"}, []string{"b"}},
		{"by id", 6, nil, message.DeleteTopicsRequest{Topics: []message.DeleteTopicsTopic{{TopicID: id}, {TopicID: kafka.TopicID{9}}}}, []string{"b 0", "(null) 100"}, []string{"a", "c"}},
		{"twice", 6, nil, message.DeleteTopicsRequest{Topics: ByName("a", "c", "a")}, []string{"a 42", "c 0"}, []string{"a", "b"}},
		{"twice by id", 6, nil, message.DeleteTopicsRequest{Topics: []message.DeleteTopicsTopic{{TopicID: id}, {TopicID: id}}}, []string{"(null) 42"}, []string{"a", "b", "c"}},
		{"by name and by id", 6, nil, message.DeleteTopicsRequest{Topics: []message.DeleteTopicsTopic{{TopicID: id}, {Name: new("b")}}}, []string{"b 0", "b 3"}, []string{"a", "c"}},
		{"both", 6, nil, message.DeleteTopicsRequest{Topics: []message.DeleteTopicsTopic{{Name: new("b"), TopicID: id}}}, []string{"b 42"}, []string{"a", "b", "c"}},
		{"neither", 6, nil, message.DeleteTopicsRequest{Topics: []message.DeleteTopicsTopic{{}, {}}}, []string{"(null) 42", "(null) 42"}, []string{"a", "b", "c"}},
		{"disabled", 6, WithProperties(map[string]string{"delete.topic.enable": "false"}), message.DeleteTopicsRequest{Topics: ByName("a", "x")}, []string{"a 73", "x 3"}, []string{"a", "b", "c"}},
		{"disabled, before v3", 2, WithProperties(map[string]string{"delete.topic.enable": "false"}), message.DeleteTopicsRequest{TopicNames: []string{"a"}}, []string{"a 42"}, []string{"a", "b", "c"}},
		{"not allowed", 6, WithAuthorizer("DELETE TOPIC:a"), message.DeleteTopicsRequest{Topics: append(ByName("a", "c", "x"), message.DeleteTopicsTopic{TopicID: id})},
			[]string{"a 0", "c 29", "x 29", "(null) 29"}, []string{"b", "c"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := NewFixture(t, func(s *Setup) {
				if c.setup != nil {
					c.setup(s)
				}
			})
			r.Topic("a", 2)
			if _, err := r.Metadata.Commit(t.Context(), metadata.TopicCreated{Name: "b", ID: id, Partitions: 1}); err != nil {
				t.Fatal(err)
			}
			r.Topic("c", 1)
			var resp message.DeleteTopicsResponse
			r.Connect(PlainListener).Get(kafka.KeyDeleteTopics, c.version, &c.req, &resp)
			got, left := []string{}, []string{}
			for _, topic := range resp.Responses {
				got = append(got, fmt.Sprintf("%s %d", Deref(topic.Name), topic.ErrorCode))
			}
			for _, topic := range r.Metadata.Image().Topics() {
				left = append(left, topic.Name)
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Error(diff)
			}
			if diff := cmp.Diff(c.left, left); diff != "" {
				t.Error("left: ", diff)
			}
		})
	}
}

func TestRecreatedTopicHasNewLog(t *testing.T) {
	r := NewFixture(t)
	c := r.Connect(PlainListener)
	first := r.Topic("a", 1)
	if _, err := r.Partitions.Get(first, 0); err != nil {
		t.Fatal(err)
	}
	c.Get(kafka.KeyDeleteTopics, 6, &message.DeleteTopicsRequest{Topics: ByName("a")}, &message.DeleteTopicsResponse{})
	if _, err := r.Partitions.Get(first, 0); kafka.CodeOf(err) != kafka.UnknownTopicOrPartition {
		t.Errorf("the log of a deleted topic: %v", err)
	}
	second := r.Topic("a", 1)
	if second.ID == first.ID {
		t.Error("the recreated topic has the old ID")
	}
	if _, err := r.Partitions.Get(second, 0); err != nil {
		t.Error(err)
	}
}

func TestCreatePartitions(t *testing.T) {
	request := func(name string, count int32, brokers ...int32) message.CreatePartitionsTopic {
		topic := message.CreatePartitionsTopic{Name: name, Count: count}
		for _, b := range brokers {
			topic.Assignments = append(topic.Assignments, message.CreatePartitionsAssignment{BrokerIDs: []int32{b}})
		}
		return topic
	}
	for _, c := range []struct {
		name   string
		setup  func(*Setup)
		topics []message.CreatePartitionsTopic
		want   []string // name, code, count afterwards
	}{
		{"more", nil, []message.CreatePartitionsTopic{request("a", 5)}, []string{"a 0 5"}},
		{"same or lower count", nil, []message.CreatePartitionsTopic{request("a", 2), request("b", 1)}, []string{"a 37 2", "b 37 2"}},
		{"too many", nil, []message.CreatePartitionsTopic{request("a", 1<<31-1)}, []string{"a 37 2"}},
		{"unknown", nil, []message.CreatePartitionsTopic{request("x", 5), request("a", 3)}, []string{"x 3 0", "a 0 3"}},
		{"assigned", nil, []message.CreatePartitionsTopic{request("a", 4, 1, 1)}, []string{"a 0 4"}},
		{"assigned in part", nil, []message.CreatePartitionsTopic{request("a", 4, 1)}, []string{"a 39 2"}},
		{"assigned elsewhere", nil, []message.CreatePartitionsTopic{request("a", 3, 2)}, []string{"a 39 2"}},
		{"twice", nil, []message.CreatePartitionsTopic{request("a", 3), request("a", 4)}, []string{"a 42 2"}},
		{"not allowed", WithAuthorizer("ALTER TOPIC:a"), []message.CreatePartitionsTopic{request("a", 3), request("b", 3), request("x", 3)}, []string{"a 0 3", "b 29 2", "x 29 0"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := NewFixture(t, func(s *Setup) {
				if c.setup != nil {
					c.setup(s)
				}
			})
			r.Topic("a", 2)
			r.Topic("b", 2)
			conn := r.Connect(PlainListener)
			before := r.Metadata.Image()
			conn.Get(kafka.KeyCreatePartitions, 3, &message.CreatePartitionsRequest{Topics: c.topics, ValidateOnly: true}, &message.CreatePartitionsResponse{})
			if r.Metadata.Image() != before {
				t.Error("validate only changed something")
			}
			var resp message.CreatePartitionsResponse
			conn.Get(kafka.KeyCreatePartitions, 3, &message.CreatePartitionsRequest{Topics: c.topics}, &resp)
			got := []string{}
			for _, result := range resp.Results {
				count := int32(0)
				if topic, ok := r.Metadata.Image().Topic(result.Name); ok {
					count = topic.Partitions
				}
				got = append(got, fmt.Sprintf("%s %d %d", result.Name, result.ErrorCode, count))
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestAddedPartitionsCanBeOpened(t *testing.T) {
	r := NewFixture(t, func(s *Setup) { s.Flush = storage.FlushInterval })
	topic := r.Topic("a", 1)
	if _, err := r.Partitions.Get(topic, 1); kafka.CodeOf(err) != kafka.UnknownTopicOrPartition {
		t.Errorf("got %v", err)
	}
	m, err := r.Metadata.Commit(t.Context(), metadata.PartitionsAdded{ID: topic.ID, Partitions: 2})
	if err != nil {
		t.Fatal(err)
	}
	grown, _ := m.Topic("a")
	if _, err := r.Partitions.Get(grown, 1); err != nil {
		t.Error(err)
	}
}

func TestDeletionIsUnknownToAClientThatMayOnlyDescribe(t *testing.T) {
	r := NewFixture(t, WithACLs)
	r.Topic("exists", 1)
	r.ToggleACL(kafka.ACL{Type: kafka.ResourceTopic, Name: "*", Pattern: kafka.PatternLiteral, Principal: "User:alice", Host: "*",
		Operation: kafka.OpDescribe, Permission: kafka.PermissionAllow})
	var resp message.DeleteTopicsResponse
	r.ConnectAs("alice").Get(kafka.KeyDeleteTopics, 5, &message.DeleteTopicsRequest{TopicNames: []string{"exists", "absent"}}, &resp)
	got := []kafka.Code{resp.Responses[0].ErrorCode, resp.Responses[1].ErrorCode}
	if want := []kafka.Code{kafka.TopicAuthorizationFailed, kafka.UnknownTopicOrPartition}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestMemberCreatesTopics(t *testing.T) {
	r := WithNamespaces(t)
	r.Topic("shop_taken", 1)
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
		r.SessionOf("shop.app").Get(kafka.KeyCreateTopics, 7, req, &resp)
		got := resp.Topics[0]
		WantStart(t, name, fmt.Sprintf("%s %d %s", got.Name, got.ErrorCode, Deref(got.ErrorMessage)), name+" "+want)
	}
	var described message.MetadataResponse
	req := &message.MetadataRequest{AllowAutoTopicCreation: true}
	for _, name := range []string{"auto", "shop.auto", "__consumer_offsets", "__transaction_state"} {
		req.Topics = append(req.Topics, message.MetadataRequestTopic{Name: &name})
	}
	r.SessionOf("shop.app").Get(kafka.KeyMetadata, 12, req, &described)
	var codes []kafka.Code
	for _, topic := range described.Topics {
		codes = append(codes, topic.ErrorCode)
	}
	WantList(t, "auto-creation", codes, 0, kafka.InvalidTopic, kafka.UnknownTopicOrPartition, kafka.UnknownTopicOrPartition)
	r.Topic("shop.shop.old", 1)
	WantList(t, "member's topics", TopicNames(r.SessionOf("shop")), "auto", "events", "orders")
	WantList(t, "operator's topics", TopicNames(r.SessionOf("admin")), "bank.orders", "shop.auto", "shop.events", "shop.orders", "shop.shop.old", "shop_taken")
}

func TestForeignTopicCannotBeDeletedByID(t *testing.T) {
	r := WithNamespaces(t)
	foreign, _ := r.Metadata.Image().Topic("bank.orders")
	req := &message.DeleteTopicsRequest{Topics: []message.DeleteTopicsTopic{{TopicID: foreign.ID}, {TopicID: group.LogID}}}
	for _, result := range r.SessionOf("shop").Send(kafka.KeyDeleteTopics, 6, req).Message.(*message.DeleteTopicsResponse).Responses {
		WantList(t, "error", []kafka.Code{result.ErrorCode}, kafka.UnknownTopicID)
	}
}

func TestPartitionLimitCoversAllTopicsOfARequest(t *testing.T) {
	r := NewFixture(t, WithPools(tenant.Amounts{tenant.Partitions: 3}))
	for _, id := range []string{"a", "b"} {
		topics := []message.CreateTopicsTopic{NewTopic(id+"1", 2, 1), NewTopic(id+"2", 2, 1)}
		r.ConnectWithID(id).Send(kafka.KeyCreateTopics, 7, &message.CreateTopicsRequest{Topics: topics, TimeoutMs: 1000})
	}
	r.ExpectHeld(tenant.Partitions, 2, 4)
}
