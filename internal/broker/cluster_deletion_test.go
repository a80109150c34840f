//go:build !nocluster

package broker_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
)

func frequentChecks(cfg *broker.Config) {
	cfg.Cluster.CheckpointInterval = 100 * time.Millisecond
	cfg.Storage.RetentionInterval = 10 * time.Millisecond
	cfg.Properties["log.retention.ms"] = "-1"
	cfg.Properties["offsets.retention.check.interval.ms"] = "10"
	cfg.Properties["transaction.remove.expired.transaction.cleanup.interval.ms"] = "10"
}

func deleteAtOnce(cfg *broker.Config) {
	cfg.Cluster.GCDelay = 0
	cfg.Cluster.GCScanInterval = time.Second
	cfg.Storage.ProducerExpiry = time.Millisecond
	cfg.Properties["log.retention.ms"] = "1"
	cfg.Properties["transactional.id.expiration.ms"] = "1"
}

// stored counts what deleteAtOnce would delete.
type stored struct{ records, producers, transactionalIDs, objects int }

func countStored(t *testing.T, c *brokertest.Cluster, admin *kadm.Client, objects []string) (n stored, err error) {
	starts, startErr := admin.ListStartOffsets(t.Context(), topic)
	ends, endErr := admin.ListEndOffsets(t.Context(), topic)
	producers, producersErr := admin.DescribeProducers(t.Context(), kadm.TopicsSet{topic: {0: {}}})
	transactions, transactionsErr := admin.ListTransactions(t.Context(), nil, nil)
	n.records = int(ends[topic][0].Offset - starts[topic][0].Offset)
	n.producers = len(producers.SortedProducers())
	n.transactionalIDs = len(transactions)
	for _, name := range objects {
		n.objects += len(c.Bucket.Names(name))
	}
	return n, errors.Join(startErr, starts.Error(), endErr, ends.Error(), producersErr, transactionsErr)
}

func TestOddBrokerDeletesNothingUntilAllAgree(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 1, frequentChecks)
	client := newClient(t, c)
	_, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, nil, topic)
	must(t, err)
	must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: topic}).FirstErr())
	const transactionalIDs = 16 // so that each broker coordinates some
	for i := range transactionalIDs {
		req := kmsg.NewPtrInitProducerIDRequest()
		req.TransactionalID, req.TransactionTimeoutMillis = new(fmt.Sprint("idle-", i)), 1000
		_, err = req.RequestWith(t.Context(), client)
		must(t, err)
	}

	odd, err := c.Try(2, deleteAtOnce, func(cfg *broker.Config) { cfg.Cluster.Lease = 2 * time.Second })
	must(t, err)
	c.Stop(1)
	c.AwaitBalance()
	// The manifest that this write replaces is the odd broker's own garbage.
	must(t, newClient(t, c).ProduceSync(t.Context(), &kgo.Record{Topic: topic}).FirstErr())
	objects := append(c.Bucket.Names("wal/"), c.Bucket.Names("log/")...)
	time.Sleep(2500 * time.Millisecond) // two rounds of every kind of deletion
	admin := kadm.NewClient(newClient(t, c))
	want := stored{records: 2, producers: 2, transactionalIDs: transactionalIDs, objects: len(objects)}
	if got, err := countStored(t, c, admin, objects); err != nil || got != want {
		t.Fatalf("with the odd broker alone: got %+v and error %v, want %+v", got, err, want)
	}

	eventually(t, "the status names the stopped broker", func() bool {
		response, err := http.Get("http://" + odd.HTTP + "/v1/cluster")
		must(t, err)
		defer response.Body.Close()
		status, err := io.ReadAll(response.Body)
		return err == nil && bytes.Contains(status, []byte("log.retention.ms"))
	})

	_, err = c.Try(1, deleteAtOnce)
	must(t, err)
	var got stored
	defer func() { t.Logf("left: %+v of %+v, error %v", got, want, err) }()
	eventually(t, "the change takes effect", func() bool {
		got, err = countStored(t, c, admin, objects)
		return err == nil && got.records+got.producers+got.transactionalIDs == 0 && got.objects < want.objects
	})
}
