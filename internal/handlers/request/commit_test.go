package request_test

import (
	"context"
	"fmt"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// codesIn returns the error codes in the named array of a response.
func codesIn(m codec.Message, array string) []kafka.Code {
	all := reflect.ValueOf(m).Elem().FieldByName(array)
	var codes []kafka.Code
	for i := range all.Len() {
		codes = append(codes, all.Index(i).FieldByName("ErrorCode").Interface().(kafka.Code))
	}
	return codes
}

// disconnect cancels the connection's context.
func disconnect(p *Peer) {
	ended, end := context.WithCancel(p.Ctx)
	end()
	p.Ctx = ended
}

// The test holds the commit lock and the client's context is canceled, so a request that
// waited for the lock would return a different error.
func TestDeniedRequestsSkipCommitLock(t *testing.T) {
	r := NewFixture(t, WithACLs)
	id := r.Topic("there", 1).ID
	name, missing := "there", NewTopicID()
	denied, invalid := kafka.TopicAuthorizationFailed, kafka.InvalidRequest
	cluster := kafka.ClusterAuthorizationFailed
	alice := r.ConnectAs("alice")
	disconnect(alice)
	_, err := r.Metadata.Update(t.Context(), func(*metadata.Draft) error {
		for _, c := range []struct {
			key     kafka.APIKey
			version int16
			req     codec.Message
			array   string
			want    []kafka.Code
		}{
			{kafka.KeyCreateTopics, 5, &message.CreateTopicsRequest{Topics: []message.CreateTopicsTopic{NewTopic("x", 1, 1), NewTopic("y", 1, 1), NewTopic("z", 1, 1), NewTopic("y", 1, 1)}},
				"Topics", []kafka.Code{denied, invalid, denied}},
			{kafka.KeyCreatePartitions, 3, &message.CreatePartitionsRequest{Topics: []message.CreatePartitionsTopic{{Name: "x", Count: 2}, {Name: "there", Count: 2}, {Name: "x", Count: 2}}},
				"Results", []kafka.Code{invalid, denied}},
			{kafka.KeyDeleteTopics, 5, &message.DeleteTopicsRequest{TopicNames: []string{"x", "there", "x"}}, "Responses", []kafka.Code{invalid, denied}},
			{kafka.KeyDeleteTopics, 6, &message.DeleteTopicsRequest{Topics: []message.DeleteTopicsTopic{{TopicID: missing}, {TopicID: id}, {Name: &name}, {}, {Name: &name, TopicID: id}}},
				"Responses", []kafka.Code{kafka.UnknownTopicID, denied, denied, invalid, denied}},
			{kafka.KeyAlterConfigs, 2, &message.AlterConfigsRequest{Resources: []message.AlterConfigsResource{{ResourceType: 2, ResourceName: "there"}, {ResourceType: 4, ResourceName: "1"}, {ResourceType: 3}}},
				"Responses", []kafka.Code{denied, cluster, invalid}},
			{kafka.KeyIncrementalAlterConfigs, 1, &message.IncrementalAlterConfigsRequest{Resources: []message.IncrementalAlterConfigsResource{
				ConfigOps(2, "there", "retention.ms=5"), ConfigOps(4, ""), ConfigOps(8, "1", "root=DEBUG"), ConfigOps(2, "x"), ConfigOps(2, "x"),
			}}, "Responses", []kafka.Code{denied, cluster, cluster, invalid, invalid}},
			{kafka.KeyCreateAcls, 3, &message.CreateAclsRequest{Creations: []message.CreateAclsCreation{Rule("User:alice", kafka.OpRead, kafka.ResourceTopic, "x")}}, "Results", []kafka.Code{cluster}},
			{kafka.KeyDeleteAcls, 3, &message.DeleteAclsRequest{Filters: []message.DeleteAclsFilter{{ResourceTypeFilter: 1, PatternTypeFilter: 1, Operation: 1, PermissionType: 1}}}, "FilterResults", []kafka.Code{cluster}},
			{kafka.KeyAlterUserScramCredentials, 0, ScramOps("a:1", "b:1"), "Results", []kafka.Code{cluster, cluster}},
			{kafka.KeyAlterClientQuotas, 1, &message.AlterClientQuotasRequest{Entries: []message.AlterClientQuotasEntry{Entry("user=a", kafka.ProducerByteRate, 5.0)}}, "Entries", []kafka.Code{cluster}},
			{kafka.KeyMetadata, 9, &message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: new("x")}}, AllowAutoTopicCreation: true}, "Topics", []kafka.Code{denied}},
		} {
			if diff := cmp.Diff(c.want, codesIn(alice.Send(c.key, c.version, c.req).Message, c.array)); diff != "" {
				t.Errorf("%s (-want +got):\n%s", fmt.Sprint(c.key, " ", c.version), diff)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestPartiallyAuthorizedRequests(t *testing.T) {
	r := NewFixture(t, WithAuthorizer("ALTER TOPIC:b", "DELETE TOPIC:b", "ALTER_CONFIGS TOPIC:b", "DELETE TOPIC:none"))
	a, b := r.Topic("a", 1).ID, r.Topic("b", 1).ID
	p := r.Connect(PlainListener)
	for _, c := range []struct {
		key     kafka.APIKey
		version int16
		req     codec.Message
		array   string
		want    []kafka.Code
	}{
		{kafka.KeyCreatePartitions, 3, &message.CreatePartitionsRequest{Topics: []message.CreatePartitionsTopic{{Name: "a", Count: 2}, {Name: "b", Count: 2}}},
			"Results", []kafka.Code{kafka.TopicAuthorizationFailed, kafka.NoError}},
		{kafka.KeyIncrementalAlterConfigs, 1, &message.IncrementalAlterConfigsRequest{Resources: []message.IncrementalAlterConfigsResource{
			ConfigOps(2, "a", "retention.ms=5"), ConfigOps(2, "b", "retention.ms=5"),
		}}, "Responses", []kafka.Code{kafka.TopicAuthorizationFailed, kafka.NoError}},
		{kafka.KeyDeleteTopics, 6, &message.DeleteTopicsRequest{Topics: []message.DeleteTopicsTopic{{TopicID: a}, {TopicID: b}, {Name: new("none")}}},
			"Responses", []kafka.Code{kafka.TopicAuthorizationFailed, kafka.NoError, kafka.UnknownTopicOrPartition}},
	} {
		if diff := cmp.Diff(c.want, codesIn(p.Send(c.key, c.version, c.req).Message, c.array)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.key, diff)
		}
	}
	if got := r.Metadata.Image().Topics(); len(got) != 1 || got[0].Name != "a" || got[0].Partitions != 1 {
		t.Errorf("got remaining topics %+v, want only a, unchanged", got)
	}
}

func TestDisconnectBeforeCommitChangesNothing(t *testing.T) {
	r := NewFixture(t)
	r.Topic("a", 1)
	p := r.Connect(PlainListener)
	disconnect(p)
	_, err := r.Metadata.Update(t.Context(), func(*metadata.Draft) error {
		for _, c := range []struct {
			key     kafka.APIKey
			version int16
			req     codec.Message
			array   string
		}{
			{kafka.KeyCreateTopics, 7, &message.CreateTopicsRequest{Topics: []message.CreateTopicsTopic{NewTopic("x", 1, 1)}}, "Topics"},
			{kafka.KeyCreatePartitions, 3, &message.CreatePartitionsRequest{Topics: []message.CreatePartitionsTopic{{Name: "a", Count: 2}}}, "Results"},
			{kafka.KeyDeleteTopics, 6, &message.DeleteTopicsRequest{Topics: []message.DeleteTopicsTopic{{Name: new("a")}}}, "Responses"},
			{kafka.KeyIncrementalAlterConfigs, 1, &message.IncrementalAlterConfigsRequest{Resources: []message.IncrementalAlterConfigsResource{ConfigOps(2, "a", "retention.ms=5")}}, "Responses"},
		} {
			if got := codesIn(p.Send(c.key, c.version, c.req).Message, c.array); got[0] != kafka.UnknownServerError {
				t.Errorf("%s: %v", c.key, got)
			}
		}
		return nil
	})
	if m := r.Metadata.Image(); err != nil || len(m.Topics()) != 1 || m.Topics()[0].Partitions != 1 {
		t.Errorf("got %v and %+v", err, m.Topics())
	}
}
