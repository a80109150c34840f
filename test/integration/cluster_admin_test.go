//go:build !nocluster

package integration

import (
	"context"
	"fmt"
	"iter"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/object/objecttest"
)

// createOn creates a topic with one partition for each of the given leaders.
func (p *rawClient) createOn(t *testing.T, name string, leaders ...int32) kafka.TopicID {
	t.Helper()
	topic := message.CreateTopicsTopic{Name: name, NumPartitions: -1, ReplicationFactor: -1}
	for i, id := range leaders {
		topic.Assignments = append(topic.Assignments, message.CreateTopicsAssignment{PartitionIndex: int32(i), BrokerIDs: []int32{id}})
	}
	got := call[message.CreateTopicsResponse](p, 7, &message.CreateTopicsRequest{Topics: []message.CreateTopicsTopic{topic}, TimeoutMs: 60_000}).Topics[0]
	expectEqual(t, "creation", got.ErrorCode, kafka.NoError)
	return got.TopicID
}

// leadersOf formats the leaders of a topic's partitions.
func (p *rawClient) leadersOf(topic string) string {
	var leaders []int32
	for _, partition := range call[message.MetadataResponse](p, 12, &message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: &topic}}}).Topics[0].Partitions {
		leaders = append(leaders, partition.LeaderID)
	}
	return fmt.Sprint(leaders)
}

func TestClusterPlacesAndMovesPartitions(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 2)
	one, two := dial(t, c.Broker(1).Plain), dial(t, c.Broker(2).Plain)
	id := one.createOn(t, "t", 2, 2)
	call[message.CreatePartitionsResponse](one, 3, &message.CreatePartitionsRequest{TimeoutMs: 60_000, Topics: []message.CreatePartitionsTopic{
		{Name: "t", Count: 4, Assignments: []message.CreatePartitionsAssignment{{BrokerIDs: []int32{2, 1}}, {BrokerIDs: []int32{1}}}},
	}})
	expectEqual(t, "leaders", one.leadersOf("t"), "[2 2 2 1]")
	dirs := call[message.DescribeLogDirsResponse](one, 4, &message.DescribeLogDirsRequest{})
	expectEqual(t, "partitions on broker 1", len(dirs.Results[0].Topics[0].Partitions), 1)

	rejected := call[message.ProduceResponse](one, 12, produceRequest("t", -1, batch(100)))
	expectEqual(t, "hinted leader", rejected.Responses[0].PartitionResponses[0].CurrentLeader.LeaderID, 2)
	expectEqual(t, "hinted address", hostPort(rejected.NodeEndpoints[0].Host, rejected.NodeEndpoints[0].Port), c.Broker(2).Plain)
	two.mustProduce("t", batch(100))
	firstEpoch := offsetAt(two, "t", -1).LeaderEpoch

	_, err := kadm.NewClient(newClient(t, c.Broker(1).Plain)).AlterPartitionAssignments(t.Context(), kadm.AlterPartitionAssignmentsReq{"t": {0: {1}}})
	noErrors(t, err)
	eventually(t, "the partition moves", func() bool { return two.leadersOf("t") == "[1 2 2 1]" })
	one.mustProduce("t", batch(100))
	expectEqual(t, "epoch of the earliest offset", offsetAt(one, "t", -2).LeaderEpoch, firstEpoch)
	fetch := fetchRequest("t", 0)
	fetch.Topics[0].TopicID = id
	got := two.fetchOne(16, fetch)
	expectEqual(t, "fetch from the old leader", got.ErrorCode, kafka.NotLeaderOrFollower)
	expectEqual(t, "hinted leader", got.CurrentLeader.LeaderID, 1)
	fetch.MinBytes, fetch.MaxWaitMs = 1, 60_000
	expectEqual(t, "first offset on the new leader", batches(t, one.fetchOne(16, fetch).Records.Bytes)[0].BaseOffset(), 0)
}

// silentMetadataWatch makes a broker learn of metadata changes only by catching up.
type silentMetadataWatch struct{ kv.Store }

func (s silentMetadataWatch) Watch(ctx context.Context, prefix string, after kv.Revision) iter.Seq2[[]kv.Event, error] {
	if prefix == "meta" {
		prefix = "unused/"
	}
	return s.Store.Watch(ctx, prefix, after)
}

func TestClusterShowsChangesOnEveryBroker(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 2, withCredentials(t, credentials(t, alice)), withTokenKey("key"),
		func(cfg *broker.Config) { cfg.Cluster.KV = silentMetadataWatch{cfg.Cluster.KV} })
	one, two := dialAs(t, c.Broker(1).SASL, alice.name, alice.password), dial(t, c.Broker(2).Plain)

	created := call[message.CreateTopicsResponse](one, 7, &message.CreateTopicsRequest{TimeoutMs: 60_000, Topics: []message.CreateTopicsTopic{{
		Name: "t", NumPartitions: 1, ReplicationFactor: 5, Configs: []message.CreateTopicsConfig{{Name: "min.insync.replicas", Value: new("4")}},
	}}})
	expectEqual(t, "replication factor", created.Topics[0].ReplicationFactor, 1)
	if got, _ := two.produce("t", batch(100)); got.ErrorCode != kafka.NoError {
		expectEqual(t, "produce to the other broker", got.ErrorCode, kafka.NotLeaderOrFollower)
		one.mustProduce("t", batch(100))
	}

	call[message.AlterConfigsResponse](one, 2, &message.AlterConfigsRequest{Resources: []message.AlterConfigsResource{{ResourceType: 2, ResourceName: "t"}}})
	described := call[message.DescribeConfigsResponse](two, 4, &message.DescribeConfigsRequest{Resources: []message.DescribeConfigsResource{
		{ResourceType: 2, ResourceName: "t", ConfigurationKeys: []string{"min.insync.replicas"}},
	}})
	expectEqual(t, "config after its reset", *described.Results[0].Configs[0].Value, "1")
	expectEqual(t, "login with a new token", dial(t, c.Broker(2).SASL).loginWithToken(one.createToken("")), kafka.NoError)
	call[message.DeleteTopicsResponse](one, 5, &message.DeleteTopicsRequest{TopicNames: []string{"t"}})
	expectEqual(t, "leaders of the deleted topic", two.leadersOf("t"), "[]")
}

func TestClusterRevokesSessionsOnEveryBroker(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 2, withCredentials(t, credentials(t, alice)), withTokenKey("key"), allowEveryone)
	admin := dialAs(t, c.Broker(1).SASL, alice.name, alice.password)
	_, err := kadm.NewClient(newClient(t, c.Broker(1).Plain)).AlterUserSCRAMs(t.Context(), nil,
		[]kadm.UpsertSCRAM{{User: "carol", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "secret"}})
	noErrors(t, err)
	carol, worker, token := dial(t, c.Broker(2).SASL), dial(t, c.Broker(2).SASL), admin.createToken("")
	steps, _ := authenticate(carol, scram.Auth{User: "carol", Pass: "secret"}.AsSha512Mechanism(), func() {})
	expectEqual(t, "SCRAM login", steps[len(steps)-1].ErrorCode, kafka.NoError)
	expectEqual(t, "login", worker.loginWithToken(token), kafka.NoError)

	admin.expireToken(token, -1)
	worker.expectClosed()
	carol.versions()
	call[message.AlterUserScramCredentialsResponse](admin, 0, &message.AlterUserScramCredentialsRequest{
		Deletions: []message.AlterUserScramCredentialsDeletion{{Name: "carol", Mechanism: int8(kafka.ScramSHA512)}},
	})
	carol.expectClosed()
}

func TestClusterPipelinesProduceRequests(t *testing.T) {
	t.Parallel()
	const inFlight = 64
	c := brokertest.StartCluster(t, 1)
	p, observer := dial(t, c.Broker(1).Plain), dial(t, c.Broker(1).Plain)
	p.createOn(t, "t", 1)
	uploads := make(chan struct{})
	resume := sync.OnceFunc(func() { close(uploads) })
	defer resume()
	c.Links(1).Bucket.SetHook(func(objecttest.Call) fault.Fault {
		<-uploads
		return fault.Fault{}
	})
	req := produceRequest("t", -1, batch(1000))
	req.TimeoutMs = 60_000
	for range inFlight {
		p.send(12, req)
	}
	eventually(t, "all batches are appended", func() bool {
		return observer.fetchOne(12, fetchRequest("t", inFlight)).ErrorCode == kafka.NoError
	})
	expectEqual(t, "high watermark before the upload", endOffset(observer, "t"), 0)
	resume()
	for offset := range int64(inFlight) {
		var resp message.ProduceResponse
		p.read(&resp)
		expectEqual(t, "offset", resp.Responses[0].PartitionResponses[0].BaseOffset, offset)
	}
}
