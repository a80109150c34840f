package topicapi_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/handlers/topicapi"
	"kaasd/internal/kafka"
)

// topicLines returns the name, error code and partition count of each topic.
func topicLines(resp *message.MetadataResponse) []string {
	lines := []string{}
	for _, t := range resp.Topics {
		lines = append(lines, fmt.Sprintf("%s %d %d", Deref(t.Name), t.ErrorCode, len(t.Partitions)))
	}
	return lines
}

func TestMetadataTopics(t *testing.T) {
	for _, c := range []struct {
		name    string
		version int16
		req     message.MetadataRequest
		setup   func(*Setup)
		want    []string
	}{
		{name: "v0 empty is all", version: 0, req: message.MetadataRequest{Topics: Named()}, want: []string{"a 0 1", "b 0 3"}},
		{name: "v1 empty is none", version: 1, req: message.MetadataRequest{Topics: Named()}, want: []string{}},
		{name: "v1 null is all", version: 1, want: []string{"a 0 1", "b 0 3"}},
		{name: "v13 null is all", version: 13, want: []string{"a 0 1", "b 0 3"}},
		{name: "duplicates", version: 9, req: message.MetadataRequest{Topics: Named("b", "a", "b")}, want: []string{"b 0 3", "a 0 1"}},
		{name: "unknown", version: 9, req: message.MetadataRequest{Topics: Named("x")}, want: []string{"x 3 0"}},
		{name: "bad names", version: 9, req: message.MetadataRequest{Topics: Named("a b", "", "..")}, want: []string{"a b 17 0", " 17 0", ".. 17 0"}},
		{name: "auto-creation", version: 9, req: message.MetadataRequest{Topics: Named("x", "y"), AllowAutoTopicCreation: true},
			want: []string{"x 0 4", "y 0 4"}},
		{name: "always allowed before v4", version: 3, req: message.MetadataRequest{Topics: Named("x")}, want: []string{"x 0 4"}},
		{name: "a collision", version: 9, req: message.MetadataRequest{Topics: Named("x.y", "x_y"), AllowAutoTopicCreation: true},
			want: []string{"x.y 0 4", "x_y 17 0"}},
		{name: "creation is off", version: 9, req: message.MetadataRequest{Topics: Named("x"), AllowAutoTopicCreation: true},
			setup: func(s *Setup) { s.Properties = map[string]string{"auto.create.topics.enable": "false"} }, want: []string{"x 3 0"}},
		{name: "may describe, not create", version: 9, req: message.MetadataRequest{Topics: Named("x", "a", "b"), AllowAutoTopicCreation: true},
			setup: func(s *Setup) { s.Authorizer = AllowList{"DESCRIBE TOPIC:x", "DESCRIBE TOPIC:a"} }, want: []string{"x 29 0", "a 0 1", "b 29 0"}},
		{name: "may create this one", version: 9, req: message.MetadataRequest{Topics: Named("x"), AllowAutoTopicCreation: true},
			setup: func(s *Setup) { s.Authorizer = AllowList{"DESCRIBE TOPIC:x", "CREATE TOPIC:x"} }, want: []string{"x 0 4"}},
		{name: "all omits unauthorized topics", version: 9,
			setup: func(s *Setup) { s.Authorizer = AllowList{"DESCRIBE TOPIC:b"} }, want: []string{"b 0 3"}},
		{name: "by unknown id", version: 12, req: message.MetadataRequest{Topics: []message.MetadataRequestTopic{{TopicID: kafka.TopicID{9}}}}, want: []string{"(null) 100 0"}},
		{name: "neither name nor ID", version: 12, req: message.MetadataRequest{Topics: []message.MetadataRequestTopic{{}}}, want: []string{"(null) 100 0"}},
		{name: "by id before v12", version: 10, req: message.MetadataRequest{Topics: []message.MetadataRequestTopic{{TopicID: kafka.TopicID{9}, Name: new("a")}, {}}},
			want: []string{"a 42 0", " 42 0"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := NewFixture(t, func(s *Setup) {
				s.Properties = map[string]string{"num.partitions": "4"}
				if c.setup != nil {
					c.setup(s)
				}
			})
			r.Topic("b", 3)
			r.Topic("a", 1)
			for i := range 2 {
				var resp message.MetadataResponse
				r.Connect(PlainListener).Get(kafka.KeyMetadata, c.version, &c.req, &resp)
				if diff := cmp.Diff(c.want, topicLines(&resp)); diff != "" {
					t.Errorf("response %d: %s", i, diff)
				}
			}
		})
	}
}

func TestMetadataDescribesThisBroker(t *testing.T) {
	r := NewFixture(t)
	created := r.Topic("a", 2)
	for _, l := range []struct {
		name string
		conn *Peer
		host string
		port int32
	}{{"inside", r.Connect(PlainListener), "inside", 9092}, {"outside", loggedIn(t, r), "outside", 19095}} {
		t.Run(l.name, func(t *testing.T) {
			var resp message.MetadataResponse
			l.conn.Get(kafka.KeyMetadata, 12, &message.MetadataRequest{Topics: []message.MetadataRequestTopic{{TopicID: created.ID}}}, &resp)
			want := message.MetadataResponse{
				Brokers:   []message.MetadataResponseBroker{{NodeID: 1, Host: l.host, Port: l.port}},
				ClusterID: new("cluster-of-the-test-xx"), ControllerID: 1, ClusterAuthorizedOperations: message.NoOperations,
				Topics: []message.MetadataResponseTopic{{
					Name: new("a"), TopicID: created.ID, TopicAuthorizedOperations: message.NoOperations,
					Partitions: []message.MetadataResponsePartition{
						{PartitionIndex: 0, LeaderID: 1, LeaderEpoch: r.Store.Epoch(), ReplicaNodes: []int32{1}, IsrNodes: []int32{1}, OfflineReplicas: []int32{}},
						{PartitionIndex: 1, LeaderID: 1, LeaderEpoch: r.Store.Epoch(), ReplicaNodes: []int32{1}, IsrNodes: []int32{1}, OfflineReplicas: []int32{}},
					},
				}},
			}
			if diff := cmp.Diff(want, resp); diff != "" {
				t.Error(diff)
			}
			// Fetch and ListOffsets check the advertised epoch against the log's.
			log, err := r.Partitions.Get(created, 1)
			if err != nil || log.Offsets().Epoch != r.Store.Epoch() {
				t.Errorf("the log has leader epoch %d, the response has %d: %v", log.Offsets().Epoch, r.Store.Epoch(), err)
			}
		})
	}
}

func TestAuthorizedOperations(t *testing.T) {
	r := NewFixture(t, func(s *Setup) {
		s.Authorizer = AllowList{"DESCRIBE TOPIC:a", "READ TOPIC:a", "ALTER_CONFIGS CLUSTER:kafka-cluster", "DESCRIBE CLUSTER:kafka-cluster"}
	})
	r.Topic("a", 1)
	c := r.Connect(PlainListener)
	var resp message.MetadataResponse
	c.Get(kafka.KeyMetadata, 10, &message.MetadataRequest{Topics: Named("a"), IncludeClusterAuthorizedOperations: true, IncludeTopicAuthorizedOperations: true}, &resp)
	if got, want := resp.Topics[0].TopicAuthorizedOperations, int32(1<<kafka.OpDescribe|1<<kafka.OpRead); got != want {
		t.Errorf("topic: got %b, want %b", got, want)
	}
	if got, want := resp.ClusterAuthorizedOperations, int32(1<<kafka.OpAlterConfigs|1<<kafka.OpDescribe); got != want {
		t.Errorf("cluster: got %b, want %b", got, want)
	}
	var cluster message.DescribeClusterResponse
	c.Get(kafka.KeyDescribeCluster, 2, &message.DescribeClusterRequest{IncludeClusterAuthorizedOperations: true, EndpointType: 1}, &cluster)
	if got, want := cluster.ClusterAuthorizedOperations, int32(1<<kafka.OpAlterConfigs|1<<kafka.OpDescribe); got != want {
		t.Errorf("cluster: got %b, want %b", got, want)
	}
}

func TestDescribeCluster(t *testing.T) {
	for _, c := range []struct {
		name    string
		version int16
		kind    int8
		want    message.DescribeClusterResponse
	}{
		{"version 0", 0, 0, message.DescribeClusterResponse{EndpointType: 1, ClusterID: "cluster-of-the-test-xx", ControllerID: 1,
			Brokers: []message.DescribeClusterResponseBroker{{BrokerID: 1, Host: "inside", Port: 9092}}, ClusterAuthorizedOperations: message.NoOperations}},
		{"version 2", 2, 1, message.DescribeClusterResponse{EndpointType: 1, ClusterID: "cluster-of-the-test-xx", ControllerID: 1,
			Brokers: []message.DescribeClusterResponseBroker{{BrokerID: 1, Host: "inside", Port: 9092}}, ClusterAuthorizedOperations: message.NoOperations}},
		{"controllers", 1, 2, message.DescribeClusterResponse{ErrorCode: 114, EndpointType: 2, ControllerID: -1,
			ErrorMessage: new("a broker cannot describe controller endpoints: use endpoint type 1"),
			Brokers:      []message.DescribeClusterResponseBroker{}, ClusterAuthorizedOperations: message.NoOperations}},
		{"another type", 1, 7, message.DescribeClusterResponse{ErrorCode: 115, EndpointType: 7, ControllerID: -1, ErrorMessage: new("unknown endpoint type 7"),
			Brokers: []message.DescribeClusterResponseBroker{}, ClusterAuthorizedOperations: message.NoOperations}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := NewFixture(t)
			var resp message.DescribeClusterResponse
			r.Connect(PlainListener).Get(kafka.KeyDescribeCluster, c.version, &message.DescribeClusterRequest{EndpointType: c.kind}, &resp)
			if diff := cmp.Diff(c.want, resp); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestMetadataSizeEstimate(t *testing.T) {
	r := NewFixture(t)
	const topics, partitions = 20, 5
	for i := range topics {
		r.Topic(fmt.Sprintf("topic-%d", i), partitions)
	}
	var resp message.MetadataResponse
	r.Connect(PlainListener).Get(kafka.KeyMetadata, 12, &message.MetadataRequest{}, &resp)
	WantEstimate(t, resp.Topics, topics*(1+partitions)*topicapi.MetadataItemBytes)
}

func TestListedCountsOmitOtherNamespaces(t *testing.T) {
	r := WithNamespaces(t)
	r.Topic("shop.item0", 1)
	r.Topic("shop.item1", 1)
	r.Topic("bank.item0", 5)
	r.Topic("shop2.item0", 5)
	image := r.Metadata.Image()
	c := &request.Call{Session: r.SessionOf("shop").Session.(*request.Session), Image: image, Names: image.Tenants().Get("shop").Names}
	topics, partitions := topicapi.ListedCounts(c)
	WantList(t, "topics and partitions to look at", []int{topics, partitions}, 3, 3)
}

// listings return the leaders of the topic "m".
var listings = map[string]func(*Peer) []int32{
	"Metadata of all topics": func(p *Peer) []int32 { return p.LeadersIn(&message.MetadataRequest{}) },
	"Metadata": func(p *Peer) []int32 {
		return p.LeadersIn(&message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: new("m")}}})
	},
	"DescribeTopicPartitions": func(p *Peer) (leaders []int32) {
		for _, partition := range PageOf(p, 100, nil, "m").Topics[0].Partitions {
			leaders = append(leaders, partition.LeaderID)
		}
		return leaders
	},
}

func TestListingsWaitForLeaders(t *testing.T) {
	for name, list := range listings {
		t.Run(name, func(t *testing.T) {
			WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
				c.Move(1, 0, MoveTime)
				c.Move(0, MoveTime/2, MoveTime) // begins during the wait
				c.Move(2, -MoveWindow, time.Hour)
				p := r.Connect(PlainListener)
				WantDuration(t, MoveTime*3/2, func() {
					if got, want := list(p)[:4], []int32{2, 2, -1, 1}; !slices.Equal(got, want) {
						t.Errorf("got the leaders %v, want %v", got, want)
					}
				})
				if p.Last.Work != 0 {
					t.Errorf("got %v of request time, want none", p.Last.Work)
				}
			})
		})
	}
}

func TestListingsWaitOnlyForWhatTheyList(t *testing.T) {
	WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
		c.Move(5, 0, MoveTime)
		p := r.Connect(PlainListener)
		WantDuration(t, 0, func() {
			p.LeadersIn(&message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: new("t")}}})
			PageOf(p, 5, nil, "m")
			r.Authorizer = AllowList{}
			for _, list := range listings {
				list(p)
			}
			p.Send(kafka.KeyFindCoordinator, 3, &message.FindCoordinatorRequest{Key: "f"})
		})
	})
}

type unregistered struct{ request.Cluster }

func (unregistered) Brokers() []kafka.BrokerID { return nil }

func TestBrokerListIsNeverEmpty(t *testing.T) {
	r := NewFixture(t)
	r.Cluster = unregistered{r.Cluster}
	p := r.Connect(PlainListener)
	var meta message.MetadataResponse
	p.Get(kafka.KeyMetadata, 12, &message.MetadataRequest{}, &meta)
	var described message.DescribeClusterResponse
	p.Get(kafka.KeyDescribeCluster, 0, &message.DescribeClusterRequest{}, &described)
	self := int32(r.Cluster.Self())
	if len(meta.Brokers) != 1 || meta.Brokers[0].NodeID != self || len(described.Brokers) != 1 || described.Brokers[0].BrokerID != self {
		t.Errorf("got %+v and %+v, want this broker", meta.Brokers, described.Brokers)
	}
}

// loggedIn returns a connection that is authenticated as alice.
func loggedIn(t *testing.T, r *Fixture) *Peer {
	t.Helper()
	if r.Users.Users["alice"] == nil {
		other := NewFixture(t, WithUsers)
		r.Users, r.Secrets = other.Users, other.Users
	}
	c := r.Connect(SASLListener)
	Handshake(c, 1, auth.Plain)
	if resp := Authenticate(c, 2, "\x00alice\x00alice-secret"); resp.ErrorCode != 0 {
		t.Fatalf("login failed with %d", resp.ErrorCode)
	}
	return c
}
