package handlers_test

import (
	"encoding/json"
	"testing"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
)

// TestEmptyAndNullFields checks how many elements a response has when a request
// field is empty or null. The expectations were observed on Apache Kafka 4.4.0.
func TestEmptyAndNullFields(t *testing.T) {
	r := NewFixture(t, WithACLs)
	r.Topic("a", 1)
	p := r.ConnectAs("admin")
	CreateACLs(p, Rule("User:x", kafka.OpRead, kafka.ResourceTopic, "a"))
	AlterScram(p, ScramOps("u:1"))
	const commit = `{"GroupID":"g","GenerationIDOrMemberEpoch":-1,`
	const anyACL = `{"ResourceTypeFilter":1,"PatternTypeFilter":1,"Operation":1,"PermissionType":1,`
	const topic = `{"Resources":[{"ResourceType":2,"ResourceName":"a",`
	known, _ := r.Metadata.Image().Topic("a")
	configs := len(r.Metadata.Image().TopicConfigs(known))
	for _, tt := range []struct {
		key           kafka.APIKey
		version       int16
		request, path string
		want          int
	}{
		{kafka.KeyDescribeConfigs, 4, topic + `"ConfigurationKeys":null}]}`, "Results.Configs", configs},
		{kafka.KeyDescribeConfigs, 4, topic + `"ConfigurationKeys":[]}]}`, "Results.Configs", configs},
		{kafka.KeyOffsetCommit, 8, commit + `"Topics":[{"Name":"a","Partitions":[{}]}]}`, "Topics", 1},
		{kafka.KeyOffsetCommit, 8, commit + `"Topics":[{"Name":"a"}]}`, "Topics", 0},
		{kafka.KeyOffsetFetch, 7, `{"GroupID":"g","Topics":null}`, "Topics", 1},
		{kafka.KeyOffsetFetch, 7, `{"GroupID":"g","Topics":[]}`, "Topics", 0},
		{kafka.KeyOffsetFetch, 9, `{"Groups":[{"GroupID":"g","Topics":null}]}`, "Groups.Topics", 1},
		{kafka.KeyOffsetFetch, 9, `{"Groups":[{"GroupID":"g","Topics":[]}]}`, "Groups.Topics", 0},
		{kafka.KeyOffsetDelete, 0, `{"GroupID":"g","Topics":[{"Name":"a"}]}`, "Topics", 0},
		{kafka.KeyProduce, 9, `{"Acks":1,"TopicData":[{"Name":"a"}]}`, "Responses", 0},
		{kafka.KeyListOffsets, 7, `{"Topics":[{"Name":"a"}]}`, "Topics", 0},
		{kafka.KeyDeleteRecords, 2, `{"Topics":[{"Name":"a"}]}`, "Topics", 0},
		{kafka.KeyAlterReplicaLogDirs, 2, `{"Dirs":[{"Topics":[{"Name":"a"}]}]}`, "Results", 0},
		{kafka.KeyDescribeLogDirs, 4, `{"Topics":null}`, "Results.Topics", 1},
		{kafka.KeyDescribeLogDirs, 4, `{"Topics":[]}`, "Results.Topics", 0},
		{kafka.KeyDescribeLogDirs, 4, `{"Topics":[{"Topic":"a"}]}`, "Results.Topics", 0},
		{kafka.KeyDescribeLogDirs, 4, `{"Topics":[{"Topic":"a","Partitions":[7]}]}`, "Results.Topics", 0},
		{kafka.KeyDescribeProducers, 0, `{"Topics":[{"Name":"a"}]}`, "Topics", 1},
		{kafka.KeyElectLeaders, 2, `{"TopicPartitions":null}`, "ReplicaElectionResults", 1},
		{kafka.KeyElectLeaders, 2, `{"TopicPartitions":[]}`, "ReplicaElectionResults", 0},
		{kafka.KeyDescribeUserScramCredentials, 0, `{"Users":null}`, "Results", 1},
		{kafka.KeyDescribeUserScramCredentials, 0, `{"Users":[]}`, "Results", 1},
		{kafka.KeyDescribeAcls, 3, anyACL + `"HostFilter":null}`, "Resources", 1},
		{kafka.KeyDescribeAcls, 3, anyACL + `"HostFilter":""}`, "Resources", 0},
		{kafka.KeyDescribeAcls, 3, anyACL + `"PrincipalFilter":""}`, "Resources", 0},
		{kafka.KeyDescribeAcls, 3, anyACL + `"ResourceNameFilter":""}`, "Resources", 0},
	} {
		api, _ := message.Lookup(tt.key)
		req := api.NewRequest()
		if err := json.Unmarshal([]byte(tt.request), req); err != nil {
			t.Fatal(err)
		}
		lengths := arrayLengths(p.Send(tt.key, tt.version, req).Message, tt.path)
		if got := lengths[len(lengths)-1]; got != tt.want {
			t.Errorf("%s %s: got %d %s, want %d", tt.key, tt.request, got, tt.path, tt.want)
		}
	}
}
