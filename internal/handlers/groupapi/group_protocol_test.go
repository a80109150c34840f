package groupapi_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	"kaasd/internal/group/streams"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

func TestGroupProtocolAccess(t *testing.T) {
	r := NewFixture(t)
	r.Topic("t", 1)
	p := r.Connect(PlainListener)
	check := func(heartbeat, describe, graph kafka.Code) {
		t.Helper()
		got := []kafka.Code{
			p.ConsumerHeartbeat(0, []string{"t"}, nil).ErrorCode, p.JoinStreams().ErrorCode,
			p.Send(kafka.KeyConsumerGroupDescribe, 1, &message.ConsumerGroupDescribeRequest{GroupIDs: []string{"g"}}).
				Message.(*message.ConsumerGroupDescribeResponse).Groups[0].ErrorCode,
			p.Send(kafka.KeyStreamsGroupDescribe, 1, &message.StreamsGroupDescribeRequest{GroupIDs: []string{"app"}}).
				Message.(*message.StreamsGroupDescribeResponse).Groups[0].ErrorCode,
			p.Send(kafka.KeyStreamsGroupTopologyDescriptionUpdate, 0, &message.StreamsGroupTopologyDescriptionUpdateRequest{GroupID: "app", MemberID: "m"}).
				Message.(*message.StreamsGroupTopologyDescriptionUpdateResponse).ErrorCode,
		}
		if want := []kafka.Code{heartbeat, heartbeat, describe, describe, graph}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	check(kafka.NoError, kafka.NoError, kafka.NoError)
	r.Deny(kafka.OpRead, kafka.GroupResource("g"), kafka.GroupResource("app"))
	check(kafka.GroupAuthorizationFailed, kafka.NoError, kafka.GroupAuthorizationFailed)
	r.Deny(kafka.OpDescribe, kafka.GroupResource("g"), kafka.GroupResource("app"))
	check(kafka.NoError, kafka.GroupAuthorizationFailed, kafka.NoError)
	r.Deny(kafka.OpDescribe, kafka.TopicResource("t"))
	check(kafka.TopicAuthorizationFailed, kafka.TopicAuthorizationFailed, kafka.NoError)
	r.Commit(metadata.FeatureLevelsSet{Levels: map[string]int16{"group.version": 0, "streams.version": 0}})
	check(kafka.UnsupportedVersion, kafka.UnsupportedVersion, kafka.UnsupportedVersion)
	p = NewFixture(t, func(s *Setup) { s.Properties = map[string]string{"group.coordinator.rebalance.protocols": "classic"} }).Connect(PlainListener)
	check(kafka.UnsupportedVersion, kafka.UnsupportedVersion, kafka.UnsupportedVersion)
}

// KAFKA-18813
func TestRegexSkipsForbiddenTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t)
		a, b, p := r.Topic("a", 1), r.Topic("b", 1), r.Connect(PlainListener)
		var epoch int32
		regex := new(".*")
		for _, tt := range []struct{ hidden, want *metadata.Topic }{{a, b}, {b, a}} {
			r.Deny(kafka.OpDescribe, kafka.TopicResource(tt.hidden.Name))
			time.Sleep(time.Minute)
			resp := p.ConsumerHeartbeat(epoch, nil, regex)
			if got := resp.Assignment.TopicPartitions; len(got) != 1 || got[0].TopicID != tt.want.ID {
				t.Errorf("got %v, want only topic %s", got, tt.want.Name)
			}
			epoch, regex = resp.MemberEpoch, nil
		}
	})
}

func TestRejectedInternalTopicIsAStatus(t *testing.T) {
	r := NewFixture(t, WithKafkaModel)
	r.Topic("t", 100)
	r.Set(Entry(TheUser, kafka.ControllerMutationRate, 0.001))
	p := r.Connect(PlainListener)
	check := func(detail string, topics int) {
		t.Helper()
		resp := p.JoinStreams(message.StreamsTopicInfo{Name: "x"}, message.StreamsTopicInfo{Name: "y"})
		if s := resp.Status[0]; resp.ThrottleTimeMs != 0 || s.StatusCode != streams.MissingInternalTopics || !strings.Contains(s.StatusDetail, detail) {
			t.Errorf("got %+v, want a status with %q and no throttle", resp, detail)
		}
		if got := len(r.Metadata.Image().Topics()); got != topics {
			t.Errorf("got %d topics, want %d", got, topics)
		}
	}
	r.Deny(kafka.OpCreate, kafka.Cluster, kafka.TopicResource("x"), kafka.TopicResource("y"))
	check("no permission", 1)
	r.Authorizer = auth.AllowAll{}
	check(`cannot create "y": THROTTLING_QUOTA_EXCEEDED`, 2)
}

func TestThrottlingEvictsNoMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t)
		defer r.RunGroups()()
		id := r.Topic("t", 1).ID
		Fill(t, r, id, 1, 500_000)
		r.Limit(0, 1000)
		p := r.Connect(PlainListener)
		p.ConsumerHeartbeat(0, []string{"t"}, nil)
		p.JoinStreams()
		start := time.Now()
		WaitOut(p.Send(kafka.KeyFetch, 13, &message.FetchRequest{ReplicaID: -1, MaxBytes: 1 << 20, SessionEpoch: -1, Topics: []message.FetchTopic{
			{TopicID: id, Partitions: []message.FetchPartition{{CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, PartitionMaxBytes: 1 << 20}}}}}).Mute)
		synctest.Wait()
		if got := r.Coordinator.Statuses(nil); time.Since(start) < time.Minute || got[0].Members != 1 || got[1].Members != 1 {
			t.Errorf("after a mute of %v: got %+v, want one member each", time.Since(start), got)
		}
	})
}
