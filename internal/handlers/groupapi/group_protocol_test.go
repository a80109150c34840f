package handlers

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	"kaasd/internal/group/streams"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// denial allows everything except one operation on some resources.
type denial struct {
	auth.AllowAll
	op        kafka.Operation
	resources []kafka.Resource
}

func (d denial) Authorize(_ auth.Caller, op kafka.Operation, r kafka.Resource) bool {
	return op != d.op || !slices.Contains(d.resources, r)
}

func (r *fixture) deny(op kafka.Operation, resources ...kafka.Resource) {
	r.Authorizer = denial{op: op, resources: resources}
}

func (p *peer) consumerHeartbeat(epoch int32, names []string, regex *string) (resp message.ConsumerGroupHeartbeatResponse) {
	p.get(kafka.KeyConsumerGroupHeartbeat, 1, &message.ConsumerGroupHeartbeatRequest{GroupID: "g", MemberID: "m", MemberEpoch: epoch, RebalanceTimeoutMs: 1000,
		SubscribedTopicNames: names, SubscribedTopicRegex: regex, TopicPartitions: []message.ConsumerGroupHeartbeatTopic{}}, &resp)
	return resp
}

// joinStreams joins with a topology that reads "t".
func (p *peer) joinStreams(changelogs ...message.StreamsTopicInfo) (resp message.StreamsGroupHeartbeatResponse) {
	none := []message.StreamsTasks{}
	p.get(kafka.KeyStreamsGroupHeartbeat, 1, &message.StreamsGroupHeartbeatRequest{GroupID: "app", MemberID: "m", ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
		Topology: &message.StreamsTopology{Subtopologies: []message.StreamsSubtopology{{SourceTopics: []string{"t"}, StateChangelogTopics: changelogs}}}}, &resp)
	return resp
}

func TestGroupProtocolAccess(t *testing.T) {
	r := newFixture(t)
	r.topic("t", 1)
	p := r.connect(plainListener)
	check := func(heartbeat, describe, graph kafka.Code) {
		t.Helper()
		got := []kafka.Code{
			p.consumerHeartbeat(0, []string{"t"}, nil).ErrorCode, p.joinStreams().ErrorCode,
			p.send(kafka.KeyConsumerGroupDescribe, 1, &message.ConsumerGroupDescribeRequest{GroupIDs: []string{"g"}}).
				message.(*message.ConsumerGroupDescribeResponse).Groups[0].ErrorCode,
			p.send(kafka.KeyStreamsGroupDescribe, 1, &message.StreamsGroupDescribeRequest{GroupIDs: []string{"app"}}).
				message.(*message.StreamsGroupDescribeResponse).Groups[0].ErrorCode,
			p.send(kafka.KeyStreamsGroupTopologyDescriptionUpdate, 0, &message.StreamsGroupTopologyDescriptionUpdateRequest{GroupID: "app", MemberID: "m"}).
				message.(*message.StreamsGroupTopologyDescriptionUpdateResponse).ErrorCode,
		}
		if want := []kafka.Code{heartbeat, heartbeat, describe, describe, graph}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	check(kafka.NoError, kafka.NoError, kafka.NoError)
	r.deny(kafka.OpRead, kafka.GroupResource("g"), kafka.GroupResource("app"))
	check(kafka.GroupAuthorizationFailed, kafka.NoError, kafka.GroupAuthorizationFailed)
	r.deny(kafka.OpDescribe, kafka.GroupResource("g"), kafka.GroupResource("app"))
	check(kafka.NoError, kafka.GroupAuthorizationFailed, kafka.NoError)
	r.deny(kafka.OpDescribe, kafka.TopicResource("t"))
	check(kafka.TopicAuthorizationFailed, kafka.TopicAuthorizationFailed, kafka.NoError)
	r.commit(metadata.FeatureLevelsSet{Levels: map[string]int16{"group.version": 0, "streams.version": 0}})
	check(kafka.UnsupportedVersion, kafka.UnsupportedVersion, kafka.UnsupportedVersion)
	p = newFixture(t, func(s *setup) { s.properties = map[string]string{"group.coordinator.rebalance.protocols": "classic"} }).connect(plainListener)
	check(kafka.UnsupportedVersion, kafka.UnsupportedVersion, kafka.UnsupportedVersion)
}

// KAFKA-18813
func TestRegexSkipsForbiddenTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFixture(t)
		a, b, p := r.topic("a", 1), r.topic("b", 1), r.connect(plainListener)
		var epoch int32
		regex := new(".*")
		for _, tt := range []struct{ hidden, want *metadata.Topic }{{a, b}, {b, a}} {
			r.deny(kafka.OpDescribe, kafka.TopicResource(tt.hidden.Name))
			time.Sleep(time.Minute)
			resp := p.consumerHeartbeat(epoch, nil, regex)
			if got := resp.Assignment.TopicPartitions; len(got) != 1 || got[0].TopicID != tt.want.ID {
				t.Errorf("got %v, want only topic %s", got, tt.want.Name)
			}
			epoch, regex = resp.MemberEpoch, nil
		}
	})
}

func TestRejectedInternalTopicIsAStatus(t *testing.T) {
	r := newFixture(t, withKafkaModel)
	r.topic("t", 100)
	r.set(entry(theUser, kafka.ControllerMutationRate, 0.001))
	p := r.connect(plainListener)
	check := func(detail string, topics int) {
		t.Helper()
		resp := p.joinStreams(message.StreamsTopicInfo{Name: "x"}, message.StreamsTopicInfo{Name: "y"})
		if s := resp.Status[0]; resp.ThrottleTimeMs != 0 || s.StatusCode != streams.MissingInternalTopics || !strings.Contains(s.StatusDetail, detail) {
			t.Errorf("got %+v, want a status with %q and no throttle", resp, detail)
		}
		if got := len(r.Metadata.Image().Topics()); got != topics {
			t.Errorf("got %d topics, want %d", got, topics)
		}
	}
	r.deny(kafka.OpCreate, kafka.Cluster, kafka.TopicResource("x"), kafka.TopicResource("y"))
	check("no permission", 1)
	r.Authorizer = auth.AllowAll{}
	check(`cannot create "y": THROTTLING_QUOTA_EXCEEDED`, 2)
}

func TestThrottlingEvictsNoMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFixture(t)
		defer r.runGroups()()
		id := r.topic("t", 1).ID
		fill(t, r, id, 1, 500_000)
		r.limit(0, 1000)
		p := r.connect(plainListener)
		p.consumerHeartbeat(0, []string{"t"}, nil)
		p.joinStreams()
		start := time.Now()
		waitOut(p.send(kafka.KeyFetch, 13, &message.FetchRequest{ReplicaID: -1, MaxBytes: 1 << 20, SessionEpoch: -1, Topics: []message.FetchTopic{
			{TopicID: id, Partitions: []message.FetchPartition{{CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, PartitionMaxBytes: 1 << 20}}}}}).Mute)
		synctest.Wait()
		if got := r.groups.Statuses(nil); time.Since(start) < time.Minute || got[0].Members != 1 || got[1].Members != 1 {
			t.Errorf("after a mute of %v: got %+v, want one member each", time.Since(start), got)
		}
	})
}
