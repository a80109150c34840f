package integration

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/config"
	"kaasd/test/soak"
)

// Release 0.1.0 accepted all of this state with memory.limit=512MiB. The test is not
// parallel, because the broker measures the memory of the whole process.
func TestStateAboveItsBudgetGrowsWhileMemoryIsFree(t *testing.T) {
	soak.RacedInSoak(t)
	ctx, dir := t.Context(), t.TempDir()
	core, logs := observer.New(zap.WarnLevel)
	start := func(memoryLimit int64) (*brokertest.Broker, *kadm.Client) {
		runtime.GC()
		b := brokertest.StartLogged(t, zap.New(core), withDataDir(dir), func(c *broker.Config) {
			c.MemoryLimit, c.Quota.Model = memoryLimit, "kafka"
			c.Access = config.Access{Enabled: true, SuperUsers: []string{"User:ANONYMOUS"}}
		})
		return b, kadm.NewClient(newClient(t, b.Plain))
	}
	const batch = 500
	addQuotas := func(admin *kadm.Client, prefix string) kadm.AlteredClientQuota {
		var entries []kadm.AlterClientQuotaEntry
		for i := range batch {
			entries = append(entries, kadm.AlterClientQuotaEntry{
				Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new(fmt.Sprint(prefix, i))}},
				Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1e6}, {Key: "consumer_byte_rate", Value: 1e6}},
			})
		}
		results, err := admin.AlterClientQuotas(ctx, entries)
		noErrors(t, err)
		return results[batch-1]
	}

	b, admin := start(512 << 20)
	_, err := admin.CreateTopic(ctx, batch/2, 1, nil, "t")
	noErrors(t, err)
	for round := range 30 {
		prefix := fmt.Sprint(round, "-")
		noErrors(t, addQuotas(admin, prefix).Err)
		var topics []string
		var offsets kadm.Offsets
		for i := range int32(batch) {
			topics = append(topics, fmt.Sprint(prefix, i))
			offsets.Add(kadm.Offset{Topic: "t", Partition: i / 2, LeaderEpoch: -1, Metadata: strings.Repeat("m", 4096)})
		}
		acls, err := admin.CreateACLs(ctx, kadm.NewACLs().Topics(topics...).ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:a").Operations(kadm.OpRead))
		noErrors(t, err)
		noErrors(t, acls[batch-1].Err, admin.CommitAllOffsets(ctx, prefix, offsets))
	}
	b.Stop()

	b, admin = start(512 << 20)
	var got []any
	for _, line := range logs.FilterMessageSnippet("near or above its memory budget").All() {
		got = append(got, line.ContextMap()["kind"])
	}
	if diff := cmp.Diff([]any{"quotas", "ACLs", "committed offsets"}, got); diff != "" {
		t.Errorf("startup warnings (-want +got):\n%s", diff)
	}
	noErrors(t, addQuotas(admin, "free").Err)
	b.Stop()

	_, admin = start(32 << 20)
	if result := addQuotas(admin, "full"); result.Err == nil || !strings.Contains(result.ErrMessage, "memory.limit") {
		t.Errorf("without free memory: got %v %q, want a rejection that names memory.limit", result.Err, result.ErrMessage)
	}
}
