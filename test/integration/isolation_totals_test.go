//go:build !nocluster

package integration

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/admin"
	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/kafka"
	"kaasd/internal/provision"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
	"kaasd/internal/tenant"
)

func TestGroupAndIDLimitsAreClusterTotals(t *testing.T) {
	t.Parallel()
	const held = 12
	limits := func(n int) string { return poolWith(fmt.Sprintf("max_groups: %d, max_transactional_ids: %d", n, n)) }
	f := startTwoTenants(t, 3, limits(held))
	client := f.client(alice)
	name := func(i int) string { return fmt.Sprint("name-", i) }
	for i := range held {
		noErrors(t, leakGroup(t, client, name(i)), leakTransactionalID(t, client, name(i)))
	}
	for _, r := range []tenant.Resource{tenant.Groups, tenant.TransactionalIDs} {
		for i, b := range f.brokers() {
			if scrape(t, b).sum("kaasd_tenant_usage", "pool", "a", "resource", r.String()) == held {
				t.Fatalf("broker %d has all %s, so it needs no total", i+1, r)
			}
		}
	}
	expectAtLimit := func() {
		t.Helper()
		f.awaitReports()
		for i := range held {
			expectEqual(t, "new group", leakGroup(t, client, name(held+i)), error(kerr.InvalidCommitOffsetSize))
			expectEqual(t, "new ID", leakTransactionalID(t, client, name(held+i)), error(kerr.PolicyViolation))
		}
		// These come last, because an ID that is initialized a third time can be replaced after 10 s.
		for i := range held {
			noErrors(t, leakGroup(t, client, name(i)), leakTransactionalID(t, client, name(i)))
		}
		expectEqual(t, "groups", f.metric("usage", alicesPool, tenant.Groups), held)
		expectEqual(t, "IDs", f.metric("usage", alicesPool, tenant.TransactionalIDs), held)
	}
	expectAtLimit()
	f.expectBobUnharmed()

	// The shards of a stopped broker move. They count once, so a limit of one more is not reached.
	f.cluster.Stop(3)
	f.cluster.AwaitBalance()
	expectAtLimit()
	f.setPolicy(limits(held + 1))
	noErrors(t, leakGroup(t, client, "last"), leakTransactionalID(t, client, "last"))

	_, err := kadm.NewClient(client).DeleteGroup(t.Context(), name(0))
	noErrors(t, err)
	f.awaitReports()
	noErrors(t, leakGroup(t, client, "replacement"))
}

func TestWritesResumeAfterRetentionFreesSpace(t *testing.T) {
	onOneAndThreeBrokers(t, func(t *testing.T, brokers int) {
		f := startTwoTenants(t, brokers, poolWith("max_storage: 1MiB"))
		expectEqual(t, "creation", f.dial(alice).tryCreate("big", 3, "retention.ms=-1").ErrorCode, kafka.NoError)
		client := f.client(alice, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
		produce := func(partition int32) error {
			return client.ProduceSync(t.Context(), &kgo.Record{Topic: "big", Partition: partition, Value: make([]byte, 300_000)}).FirstErr()
		}
		noErrors(t, produce(0), produce(1), produce(2))
		if brokers > 1 {
			f.awaitReports()
		}
		if err := produce(0); !errors.Is(err, kerr.PolicyViolation) {
			t.Fatalf("above the limit: got %v, want POLICY_VIOLATION", err)
		}

		// The periodic retention check is minutes away. Only one broker sees the rejections,
		// but all must free their partitions.
		short := []kadm.AlterConfig{{Name: "retention.ms", Value: new("1")}}
		altered, err := kadm.NewClient(client).AlterTopicConfigs(t.Context(), short, "big")
		noErrors(t, err)
		noErrors(t, altered[0].Err)
		large := make([]byte, 800_000)
		eventually(t, "retention has freed storage", func() bool {
			err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "big", Value: large}).FirstErr()
			if !errors.Is(err, kerr.PolicyViolation) {
				noErrors(t, err)
			}
			return err == nil
		})
	})
}

func TestOwnersSurviveAnImport(t *testing.T) {
	t.Parallel()
	dataDir := filepath.Join(t.TempDir(), "data")
	f := startTwoTenants(t, 1, "", withDataDir(dataDir))
	expectEqual(t, "creation", f.dial(alice).tryCreate("x", 2).ErrorCode, kafka.NoError)
	client := f.client(alice)
	noErrors(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "x", Value: bytes.Repeat([]byte("v"), 100)}).FirstErr())
	noErrors(t, leakGroup(t, client, "g"), leakTransactionalID(t, client, "tx"))
	client.Close()
	f.single.Stop()

	dir, err := segment.OpenStopped(vfs.OS(), dataDir)
	noErrors(t, err)
	defer dir.Close()
	f.cluster = brokertest.StartCluster(t, 0, func(c *broker.Config) { c.Cluster.Shards = 4 })
	_, err = provision.Import(t.Context(), dir, provision.Options{KV: f.cluster.KV, Bucket: f.cluster.Bucket, Shards: 4})
	noErrors(t, err)
	f.cluster.Start(1)
	for r, want := range map[tenant.Resource]float64{tenant.Partitions: 2, tenant.Groups: 1, tenant.TransactionalIDs: 1} {
		eventually(t, fmt.Sprintf("alice holds %g %s", want, r), func() bool { return f.metric("usage", aliceAlone, r) == want })
	}
	eventually(t, "the records of alice count", func() bool { return f.metric("usage", aliceAlone, tenant.Storage) > 0 })
	expectEqual(t, "partitions of bob", f.metric("usage", tenant.Name{User: bob.name}, tenant.Partitions), 1)
}

func TestTenantsEndpointShowsTotals(t *testing.T) {
	onOneAndThreeBrokers(t, func(t *testing.T, brokers int) {
		f := startTwoTenants(t, brokers, poolWith("max_partitions: 4, max_groups: 10"))
		expectEqual(t, "creation", f.dial(alice).tryCreate("x", 3).ErrorCode, kafka.NoError)
		expectEqual(t, "above the limit", f.dial(alice).tryCreate("y", 2).ErrorCode, kafka.PolicyViolation)
		client := f.client(alice)
		for i := range 5 {
			noErrors(t, leakGroup(t, client, fmt.Sprint("group-", i)))
		}
		want := map[string]string{
			"a partitions":   "3 of 4, 0.75, 1 rejected",
			"a groups":       "5 of 10, 0.50, 0 rejected",
			"bob partitions": "1 of 0, 0.00, 0 rejected",
			"all partitions": "4 of 100000, 0.00, 0 rejected",
		}
		for _, b := range f.brokers() {
			eventually(t, "each broker knows both topics", func() bool {
				return describeHoldings(getJSON[admin.Tenants](t, b, "/v1/tenants"))["all partitions"] == want["all partitions"]
			})
		}
		for _, b := range f.brokers() {
			response := getJSON[admin.Tenants](t, b, "/v1/tenants?brokers=all")
			if diff := cmp.Diff(want, describeHoldings(response)); diff != "" {
				t.Errorf("/v1/tenants (-want +got):\n%s", diff)
			}
			expectEqual(t, "closest to a limit", response.Tenants[0].Pool, "a")
		}
	})
}

// describeHoldings returns the partitions and groups of each tenant, and of "all".
func describeHoldings(response admin.Tenants) map[string]string {
	described := map[string]string{}
	add := func(name string, holdings []admin.Holding) {
		for _, h := range holdings {
			if h.Resource == "partitions" || h.Resource == "groups" {
				described[name+" "+h.Resource] = fmt.Sprintf("%d of %d, %.2f, %d rejected", h.Used, h.Limit, h.Utilisation, h.Rejections)
			}
		}
	}
	add("all", response.Budgets)
	for _, held := range response.Tenants {
		add(held.Pool+held.User, held.Resources)
	}
	return described
}

func TestLoweringRetentionFreesATenantAtItsLimit(t *testing.T) {
	onOneAndThreeBrokers(t, func(t *testing.T, brokers int) {
		f := startTwoTenants(t, brokers, poolWith("max_storage: 4MiB"))
		expectEqual(t, "creation", f.dial(alice).tryCreate("big", 1).ErrorCode, kafka.NoError)
		client := f.client(alice, kgo.ProducerBatchCompression(kgo.NoCompression()))
		fillTopic(t, client, 100_000)
		f.expectBobUnharmed()

		admin := kadm.NewClient(client)
		altered, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.bytes", Value: new("1000000")}}, "big")
		noErrors(t, err)
		noErrors(t, altered[0].Err)
		for range 50 { // more than the limit once again
			eventually(t, "a record is accepted", func() bool {
				return client.ProduceSync(t.Context(), &kgo.Record{Topic: "big", Value: make([]byte, 100_000)}).FirstErr() == nil
			})
		}
		starts, startErr := admin.ListStartOffsets(t.Context(), "big")
		ends, endErr := admin.ListEndOffsets(t.Context(), "big")
		noErrors(t, startErr, endErr)
		if kept := ends["big"][0].Offset - starts["big"][0].Offset; kept < 10 {
			t.Errorf("%d records are left, want the 10 that retention.bytes keeps", kept)
		}
	})
}
