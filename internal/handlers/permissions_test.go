package handlers_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
)

func TestDenialsHideTopicExistence(t *testing.T) {
	r := NewFixture(t, WithACLs)
	r.Topic("exists", 1)
	c := r.ConnectAs("alice")
	for name, request := range map[string]func(topic string) (kafka.APIKey, int16, codec.Message){
		"produce": func(topic string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyProduce, 9, ProduceTo(topic, kafka.TopicID{}, 0, 1, Batch("a"))
		},
		"fetch": func(topic string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyFetch, 11, FetchFrom(topic, kafka.TopicID{}, 0, 0)
		},
		"list offsets": func(topic string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyListOffsets, 6, &message.ListOffsetsRequest{Topics: []message.ListOffsetsTopic{{Name: topic, Partitions: []message.ListOffsetsPartition{{Timestamp: -1}}}}}
		},
		"metadata": func(topic string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyMetadata, 9, &message.MetadataRequest{Topics: Named(topic), AllowAutoTopicCreation: true}
		},
		"create topics": func(topic string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyCreateTopics, 5, &message.CreateTopicsRequest{Topics: []message.CreateTopicsTopic{NewTopic(topic, 1, 1)}}
		},
		"delete topics": func(topic string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyDeleteTopics, 5, &message.DeleteTopicsRequest{TopicNames: []string{topic}}
		},
		"delete records": func(topic string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyDeleteRecords, 2, &message.DeleteRecordsRequest{Topics: []message.DeleteRecordsTopic{{Name: topic, Partitions: make([]message.DeleteRecordsPartition, 1)}}}
		},
		"create partitions": func(topic string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyCreatePartitions, 3, &message.CreatePartitionsRequest{Topics: []message.CreatePartitionsTopic{{Name: topic, Count: 3}}}
		},
		"leader epochs": func(topic string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyOffsetForLeaderEpoch, 4, &message.OffsetForLeaderEpochRequest{Topics: []message.OffsetForLeaderEpochTopic{{Topic: topic, Partitions: make([]message.OffsetForLeaderEpochPartition, 1)}}}
		},
		"describe configs": func(topic string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyDescribeConfigs, 4, &message.DescribeConfigsRequest{Resources: []message.DescribeConfigsResource{{ResourceType: ConfigTopic, ResourceName: topic}}}
		},
		"alter configs": func(topic string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyAlterConfigs, 2, &message.AlterConfigsRequest{Resources: []message.AlterConfigsResource{{ResourceType: ConfigTopic, ResourceName: topic}}}
		},
		"increment configs": func(topic string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyIncrementalAlterConfigs, 1, &message.IncrementalAlterConfigsRequest{Resources: []message.IncrementalAlterConfigsResource{{ResourceType: ConfigTopic, ResourceName: topic}}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			var responses []string
			for _, topic := range []string{"exists", "absent"} {
				frame, err := c.Exchange(c.Frame(request(topic)))
				if err != nil {
					t.Fatal(err)
				}
				response := string(frame[4:]) // without the correlation id
				if !strings.Contains(response, "\x00\x1d") {
					t.Errorf("%s: no TOPIC_AUTHORIZATION_FAILED in %x", topic, response)
				}
				responses = append(responses, strings.ReplaceAll(response, topic, "NAME"))
			}
			if responses[0] != responses[1] {
				t.Errorf("responses differ:\nexisting topic %x\nmissing topic  %x", responses[0], responses[1])
			}
		})
	}
	if _, created := r.Metadata.Image().Topic("absent"); created {
		t.Error("a denied request created the topic")
	}
}

func TestDenialsByIDHideTopicName(t *testing.T) {
	r := NewFixture(t, WithACLs)
	id := r.Topic("secret", 1).ID
	p := r.ConnectAs("alice")
	for _, c := range []struct {
		key     kafka.APIKey
		version int16
		req     codec.Message
	}{
		{kafka.KeyProduce, 13, ProduceTo("", id, 0, 1, Batch("a"))},
		{kafka.KeyFetch, 13, FetchFrom("", id, 0, 0)},
		{kafka.KeyMetadata, 12, &message.MetadataRequest{Topics: []message.MetadataRequestTopic{{TopicID: id}}}},
		{kafka.KeyDeleteTopics, 6, &message.DeleteTopicsRequest{Topics: []message.DeleteTopicsTopic{{TopicID: id}}}},
	} {
		response, err := p.Exchange(p.Frame(c.key, c.version, c.req))
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(response), "\x00\x1d") || strings.Contains(string(response), "secret") {
			t.Errorf("%s: %q", c.key, response)
		}
	}
}

func TestAdminDenialsHideResourceExistence(t *testing.T) {
	type exchange = func(name string) (kafka.APIKey, int16, codec.Message)
	r := NewFixture(t, WithACLs, WithKafkaModel)
	r.Set(Entry("user=exists", kafka.ProducerByteRate, 5.0))
	admin, alice := r.ConnectAs("admin"), r.ConnectAs("alice")
	AlterScram(admin, ScramOps("exists:1"))
	CreateACLs(admin, Rule("User:exists", kafka.OpRead, kafka.ResourceTopic, "orders"))
	for name, request := range map[string]exchange{
		"describe quotas": func(user string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyDescribeClientQuotas, 1, &message.DescribeClientQuotasRequest{Components: []message.DescribeClientQuotasComponent{Component("user=" + user)}}
		},
		"alter quotas": func(user string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyAlterClientQuotas, 1, &message.AlterClientQuotasRequest{Entries: []message.AlterClientQuotasEntry{Entry("user="+user, "-"+kafka.ProducerByteRate)}}
		},
		"describe credentials": func(user string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyDescribeUserScramCredentials, 0, &message.DescribeUserScramCredentialsRequest{Users: []message.DescribeUserScramCredentialsUser{{Name: user}}}
		},
		"alter credentials": func(user string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyAlterUserScramCredentials, 0, ScramOps("-" + user + ":1")
		},
		"describe ACLs": func(user string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyDescribeAcls, 3, &message.DescribeAclsRequest{ResourceTypeFilter: 1, PatternTypeFilter: 1, PrincipalFilter: new("User:" + user), Operation: 1, PermissionType: 1}
		},
		"create ACLs": func(user string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyCreateAcls, 3, &message.CreateAclsRequest{Creations: []message.CreateAclsCreation{Rule("User:"+user, kafka.OpRead, kafka.ResourceTopic, "orders")}}
		},
		"delete ACLs": func(user string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyDeleteAcls, 3, &message.DeleteAclsRequest{Filters: []message.DeleteAclsFilter{{ResourceTypeFilter: 1, PatternTypeFilter: 1, PrincipalFilter: new("User:" + user), Operation: 1, PermissionType: 1}}}
		},
		"describe a broker's configs": func(broker string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyDescribeConfigs, 4, &message.DescribeConfigsRequest{Resources: []message.DescribeConfigsResource{{ResourceType: ConfigBroker, ResourceName: broker}}}
		},
		"alter a broker's configs": func(broker string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyIncrementalAlterConfigs, 1, &message.IncrementalAlterConfigsRequest{Resources: []message.IncrementalAlterConfigsResource{{ResourceType: ConfigBroker, ResourceName: broker}}}
		},
		"replace a broker's configs": func(broker string) (kafka.APIKey, int16, codec.Message) {
			return kafka.KeyAlterConfigs, 2, &message.AlterConfigsRequest{Resources: []message.AlterConfigsResource{{ResourceType: ConfigBroker, ResourceName: broker}}}
		},
	} {
		var responses []string
		names := []string{"exists", "absent"}
		if strings.Contains(name, "broker") {
			names = []string{"1", "2"}
		}
		for _, subject := range names {
			frame, err := alice.Exchange(alice.Frame(request(subject)))
			if err != nil {
				t.Fatal(name, err)
			}
			response := string(frame[4:]) // without the correlation id
			if !strings.Contains(response, "\x00\x1f") {
				t.Errorf("%s: no CLUSTER_AUTHORIZATION_FAILED in %x", name, response)
			}
			responses = append(responses, strings.ReplaceAll(response, subject, "NAME"))
		}
		if responses[0] != responses[1] {
			t.Errorf("%s: responses differ:\nexisting resource %x\nmissing resource  %x", name, responses[0], responses[1])
		}
	}
}

func TestAdminAPIsRequirePermission(t *testing.T) {
	r := NewFixture(t, WithAuthorizer())
	r.Topic("t", 1)
	p := r.Connect(PlainListener)
	one := []int32{0}
	for _, c := range []struct {
		key     kafka.APIKey
		request func() (kafka.Code, kafka.Code) // top-level and partition-level codes
		want    [2]kafka.Code
	}{
		{kafka.KeyElectLeaders, func() (kafka.Code, kafka.Code) {
			resp := new(message.ElectLeadersResponse)
			p.Get(kafka.KeyElectLeaders, 2, &message.ElectLeadersRequest{TopicPartitions: []message.ElectLeadersTopic{{Topic: "t", Partitions: one}}}, resp)
			return resp.ErrorCode, resp.ReplicaElectionResults[0].PartitionResult[0].ErrorCode
		}, [2]kafka.Code{31, 31}},
		{kafka.KeyAlterPartitionReassignments, func() (kafka.Code, kafka.Code) {
			resp := new(message.AlterPartitionReassignmentsResponse)
			p.Get(kafka.KeyAlterPartitionReassignments, 1, &message.AlterPartitionReassignmentsRequest{Topics: []message.AlterPartitionReassignmentsTopic{
				{Name: "t", Partitions: []message.AlterPartitionReassignmentsPartition{{Replicas: one}}}}}, resp)
			return resp.ErrorCode, resp.Responses[0].Partitions[0].ErrorCode
		}, [2]kafka.Code{31, 31}},
		{kafka.KeyAlterReplicaLogDirs, func() (kafka.Code, kafka.Code) {
			resp := new(message.AlterReplicaLogDirsResponse)
			p.Get(kafka.KeyAlterReplicaLogDirs, 2, &message.AlterReplicaLogDirsRequest{Dirs: []message.AlterReplicaLogDirsDir{
				{Topics: []message.AlterReplicaLogDirsTopic{{Name: "t", Partitions: one}}}}}, resp)
			return 0, resp.Results[0].Partitions[0].ErrorCode
		}, [2]kafka.Code{0, 31}},
		{kafka.KeyDescribeProducers, func() (kafka.Code, kafka.Code) {
			resp := new(message.DescribeProducersResponse)
			p.Get(kafka.KeyDescribeProducers, 0, &message.DescribeProducersRequest{Topics: []message.DescribeProducersTopic{{Name: "t", PartitionIndexes: one}}}, resp)
			return 0, resp.Topics[0].Partitions[0].ErrorCode
		}, [2]kafka.Code{0, 29}},
		{kafka.KeyListPartitionReassignments, func() (kafka.Code, kafka.Code) {
			resp := new(message.ListPartitionReassignmentsResponse)
			p.Get(kafka.KeyListPartitionReassignments, 0, &message.ListPartitionReassignmentsRequest{}, resp)
			return resp.ErrorCode, 0
		}, [2]kafka.Code{31, 0}},
		{kafka.KeyDescribeQuorum, func() (kafka.Code, kafka.Code) {
			resp := new(message.DescribeQuorumResponse)
			p.Get(kafka.KeyDescribeQuorum, 2, &message.DescribeQuorumRequest{}, resp)
			return resp.ErrorCode, kafka.Code(len(resp.Nodes))
		}, [2]kafka.Code{31, 0}},
		{kafka.KeyUpdateFeatures, func() (kafka.Code, kafka.Code) {
			resp := new(message.UpdateFeaturesResponse)
			p.Get(kafka.KeyUpdateFeatures, 2, &message.UpdateFeaturesRequest{}, resp)
			return resp.ErrorCode, 0
		}, [2]kafka.Code{31, 0}},
		{kafka.KeyListConfigResources, func() (kafka.Code, kafka.Code) {
			resp := new(message.ListConfigResourcesResponse)
			p.Get(kafka.KeyListConfigResources, 1, &message.ListConfigResourcesRequest{}, resp)
			return resp.ErrorCode, kafka.Code(len(resp.ConfigResources))
		}, [2]kafka.Code{31, 0}},
		{kafka.KeyDescribeTopicPartitions, func() (kafka.Code, kafka.Code) {
			return kafka.Code(len(PageOf(p, 9, nil).Topics)), PageOf(p, 9, nil, "t").Topics[0].ErrorCode
		}, [2]kafka.Code{0, 29}},
	} {
		whole, part := c.request()
		if got := [2]kafka.Code{whole, part}; got != c.want {
			t.Errorf("%s: got %v, want %v", c.key, got, c.want)
		}
	}
}

func TestDataAPIsRequirePermission(t *testing.T) {
	r := NewFixture(t)
	id := r.Topic("orders", 1).ID
	r.Authorizer = AllowList{}
	p := r.Connect(PlainListener)
	got := map[string]kafka.Code{
		"produce":                     p.Produce(12, "orders", id, Batch("a")).ErrorCode,
		"produce by id":               p.Produce(13, "", id, Batch("a")).ErrorCode,
		"produce to an unknown topic": p.Produce(12, "other", id, Batch("a")).ErrorCode,
		"fetch":                       p.FetchOne(12, FetchFrom("orders", id, 0, 0)).ErrorCode,
		"fetch by id":                 p.FetchOne(13, FetchFrom("", id, 0, 0)).ErrorCode,
		"list offsets":                p.ListOffset(7, "orders", -1, -1).ErrorCode,
		"init producer id":            p.Send(kafka.KeyInitProducerID, 5, &message.InitProducerIdRequest{ProducerID: -1, ProducerEpoch: -1}).Message.(*message.InitProducerIdResponse).ErrorCode,
	}
	got["delete records"], _ = p.DeleteRecords("orders", 0)
	want := map[string]kafka.Code{
		"produce": kafka.TopicAuthorizationFailed, "produce by id": kafka.TopicAuthorizationFailed, "produce to an unknown topic": kafka.TopicAuthorizationFailed,
		"fetch": kafka.TopicAuthorizationFailed, "fetch by id": kafka.TopicAuthorizationFailed, "list offsets": kafka.TopicAuthorizationFailed,
		"init producer id": kafka.ClusterAuthorizationFailed, "delete records": kafka.TopicAuthorizationFailed,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
