//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// Owners are stored where the last release ignores them. Each record here is the first of
// its group or ID, so it carries the owner.
func TestRollbackLoadsRecordsWithOwners(t *testing.T) {
	ctx := t.Context()
	b := harness.RunSingleNode(t, "--group-initial-rebalance-delay-ms=0")
	harness.CreateTopic(t, []string{b.Address}, "t", 1, nil)
	connect := func(o ...kgo.Opt) *kgo.Client {
		client, err := kgo.NewClient(append(o, kgo.SeedBrokers(b.Address))...)
		harness.Must(t, err)
		t.Cleanup(client.Close)
		return client
	}
	producer := connect(kgo.TransactionalID("tx"))
	harness.Must(t, producer.BeginTransaction())
	harness.Must(t, producer.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr())
	harness.Must(t, producer.EndTransaction(ctx, kgo.TryCommit))
	for group, o := range map[string][]kgo.Opt{"classic": nil, "consumer": {kgo.ServerSideBalancer()}} {
		consumer := connect(append(o, kgo.ConsumerGroup(group), kgo.ConsumeTopics("t"))...)
		harness.Must(t, consumer.PollFetches(ctx).Err())
		harness.Must(t, consumer.CommitUncommittedOffsets(ctx))
		consumer.Close()
	}
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "t", At: 1})
	harness.Must(t, kadm.NewClient(connect()).CommitAllOffsets(ctx, "simple", offsets))

	for _, binary := range []string{harness.Release(t, harness.OlderInSoak("0.2.0")), harness.Binary(t)} {
		harness.Must(t, b.Stop())
		b.Binary = binary
		harness.Must(t, b.Start())
		admin := kadm.NewClient(connect())
		groups, err := admin.ListGroups(ctx)
		harness.Must(t, err)
		for group, protocol := range map[string]string{"classic": "consumer", "consumer": "consumer", "simple": ""} {
			committed, err := admin.FetchOffsets(ctx, group)
			if o, _ := committed.Lookup("t", 0); err != nil || o.At != 1 || groups[group].ProtocolType != protocol {
				t.Errorf("%s: group %s is %+v with offset %d and error %v, want offset 1", binary, group, groups[group], o.At, err)
			}
		}
		ids, err := admin.DescribeTransactions(ctx, "tx")
		if err != nil || ids["tx"].State != "CompleteCommit" {
			t.Errorf("%s: got %+v and %v, want a committed transaction", binary, ids, err)
		}
		if strings.Contains(b.Output(), "skipping") {
			t.Errorf("%s skipped a record:\n%s", binary, b.Tail())
		}
	}
	metrics := b.Metrics(t)
	for resource, want := range map[string]float64{"groups": 3, "transactional_ids": 1} {
		series := `kaasd_tenant_usage{pool="",resource="` + resource + `",user="ANONYMOUS"}`
		if metrics[series] != want {
			t.Errorf("%s is %g, want %g", series, metrics[series], want)
		}
	}
}
