package integration

import (
	"fmt"
	"maps"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

func TestQuotasSurviveRestart(t *testing.T) {
	t.Parallel()
	withRestarts(t, func(t *testing.T, b *brokertest.Broker, restart func() *brokertest.Broker) {
		want := map[string]map[string]float64{}
		admin := dial(t, b.Plain)
		admin.clientID = "admin"
		admin.newTopic("t")
		for i, l := range append(levels(), level{entity: entityOf(named(kafka.EntityUser, "\xff\x00<default>"))}) {
			values := map[string]float64{kafka.ProducerByteRate: float64(100 + i), kafka.RequestPercentage: 12.5, kafka.ConsumerByteRate: 1 << 63, kafka.ControllerMutationRate: 1e-7}
			var all []message.AlterClientQuotasOp
			for key, v := range values {
				all = append(all, set(key, v))
			}
			admin.alterEntity(l.entity, all...)
			want[nameOf(l.entity)] = values
		}
		ip := entityOf(named(kafka.EntityIP, "::1"))
		admin.alterEntity(ip, set(kafka.ConnectionCreationRate, 20))
		want[nameOf(ip)] = map[string]float64{kafka.ConnectionCreationRate: 20}
		for _, entity := range [][]message.AlterClientQuotasEntity{entityOf(defaultOf(kafka.EntityUser)), entityOf(named(kafka.EntityUser, anonymous), named(kafka.EntityClientID, "peer"))} {
			admin.alterEntity(entity, unset(kafka.ProducerByteRate))
			delete(want[nameOf(entity)], kafka.ProducerByteRate)
		}
		for range 2 {
			if diff := cmp.Diff(want, dial(t, b.Plain).allQuotas()); diff != "" {
				t.Error(diff)
			}
			b = restart()
		}
		if got := dial(t, b.Plain).mustProduce("t", batch(100_000)); got < longThrottle/2 {
			t.Errorf("throttle after restart = %v, want at least longThrottle/2", got)
		}
	}, kafkaModel)
}

// The user model counts the quotas that the kafka model stored, and neither applies nor
// changes them.
func TestUserModelIgnoresStoredQuotas(t *testing.T) {
	t.Parallel()
	dataDir := withTempDataDir(t)
	b := brokertest.Start(t, dataDir, kafkaModel)
	admin := dial(t, b.Plain)
	for _, l := range levels()[:3] {
		admin.alterEntity(l.entity, set(kafka.ProducerByteRate, 100))
	}
	want := admin.allQuotas()
	b.Stop()

	core, lines := observer.New(zapcore.WarnLevel)
	b = brokertest.StartLogged(t, zap.New(core), dataDir, userModel)
	admin = dial(t, b.Plain)
	if got := admin.allQuotas(); len(got) != 0 {
		t.Errorf("active quotas in the user model = %v, want none", got)
	}
	expectEqual(t, "inactive entities", scrape(t, b).sum("kaasd_quota_inactive_entities"), 3)
	for _, user := range []string{"alice", "bob"} {
		admin.alter(user, set(kafka.ProducerByteRate, 7))
	}
	if warnings := lines.FilterMessageSnippet("kept in memory and lost on restart").Len(); warnings != 1 {
		t.Errorf("got %d warnings about in-memory quotas, want 1", warnings)
	}
	b.Stop()

	if got := dial(t, brokertest.Start(t, dataDir, kafkaModel).Plain).allQuotas(); !cmp.Equal(want, got) {
		t.Errorf("back in the kafka model: %v, want %v", got, want)
	}
}

// On a full disk an alteration fails and the old quota stays active. Alterations work
// again once there is space.
func TestAlterOnAFullDisk(t *testing.T) {
	t.Parallel()
	disk := vfs.NewCrash("/data")
	b := brokertest.Start(t, kafkaModel, func(c *broker.Config) { c.DataDir, c.Storage.FS = "/data", disk })
	admin := dial(t, b.Plain)
	admin.clientID = "admin"
	admin.newTopic("t")
	limited := entityOf(named(kafka.EntityClientID, "peer"))
	admin.alterEntity(limited, set(kafka.ProducerByteRate, 100))
	want := admin.allQuotas()
	disk.Fail(func(call string) error {
		if strings.HasPrefix(call, "write") {
			return fmt.Errorf("%s: %w", call, vfs.ErrFull)
		}
		return nil
	})
	for _, op := range []message.AlterClientQuotasOp{set(kafka.ProducerByteRate, 1e9), unset(kafka.ProducerByteRate)} {
		results := admin.alterAll(1, false, message.AlterClientQuotasEntry{Entity: limited, Ops: ops(op)}, entry("other", set(kafka.ProducerByteRate, 5)), entry("bad", set(kafka.ProducerByteRate, -5)))
		codes := map[string]kafka.Code{}
		for _, a := range results {
			codes[deref(a.Entity[0].EntityName)] = a.ErrorCode
			if deref(a.ErrorMessage) == "" {
				t.Errorf("%s has no error message", a.ErrorCode)
			}
		}
		if diff := cmp.Diff(map[string]kafka.Code{"peer": kafka.KafkaStorageError, "other": kafka.KafkaStorageError, "bad": kafka.InvalidRequest}, codes); diff != "" {
			t.Error(diff)
		}
		if diff := cmp.Diff(want, admin.allQuotas()); diff != "" {
			t.Errorf("described: %s", diff)
		}
	}
	checked := admin.alterAll(1, true, message.AlterClientQuotasEntry{Entity: limited, Ops: ops(set(kafka.ProducerByteRate, 7))})
	if checked[0].ErrorCode != kafka.NoError {
		t.Errorf("validate only: %s", checked[0].ErrorCode)
	}
	disk.Fail(func(string) error { return nil })
	dial(t, b.Plain).exceedQuota("t") // at the old limit
	admin.alterEntity(limited, set(kafka.ProducerByteRate, 200))
	b.Stop()
	again := dial(t, brokertest.Start(t, kafkaModel, func(c *broker.Config) { c.DataDir, c.Storage.FS = "/data", disk.AfterKill() }).Plain)
	if got := again.allQuotas()[nameOf(limited)][kafka.ProducerByteRate]; got != 200 || len(again.allQuotas()) != 1 {
		t.Errorf("after a restart: %v", again.allQuotas())
	}
}

// After a failed fsync the log's contents are unknown, so alterations fail until a
// restart and the old quota stays active.
func TestAlterAfterFsyncFailure(t *testing.T) {
	t.Parallel()
	disk := vfs.NewCrash("/data")
	onDisk := func(c *broker.Config) { c.DataDir, c.Storage.FS = "/data", disk }
	b := brokertest.Start(t, kafkaModel, onDisk)
	admin := dial(t, b.Plain)
	admin.alter("a", set(kafka.ProducerByteRate, 100))
	disk.Fail(func(call string) error {
		if strings.HasPrefix(call, "sync") && strings.Contains(call, "metadata") {
			return syscall.ENOSPC // after an I/O error, the broker would stop
		}
		return nil
	})
	for range 2 {
		if got := admin.alterAll(1, false, entry("a", set(kafka.ProducerByteRate, 5)))[0].ErrorCode; got != kafka.KafkaStorageError {
			t.Errorf("got %s, want KAFKA_STORAGE_ERROR", got)
		}
		disk.Fail(func(string) error { return nil })
	}
	if got := admin.allQuotas()[`user="a"`][kafka.ProducerByteRate]; got != 100 {
		t.Errorf("quota = %v, want 100", got)
	}
	if err := b.TryStop(); err == nil {
		t.Error("shutdown succeeded, want the fsync error")
	}
}

// A request may alter 10,000 values. With one more, all of its entries are rejected.
func TestAlterValueCountLimit(t *testing.T) {
	soak.RacedInSoak(t)
	t.Parallel()
	dataDir := withTempDataDir(t)
	b := brokertest.Start(t, kafkaModel, dataDir)
	admin := dial(t, b.Plain)
	var entries []message.AlterClientQuotasEntry
	want := map[string]map[string]float64{}
	for i := range 10_001 {
		e := message.AlterClientQuotasEntry{
			Entity: entityOf(named(kafka.EntityUser, fmt.Sprintf("user-%05d", i)), named(kafka.EntityClientID, "c")), Ops: ops(set(kafka.ProducerByteRate, float64(i+1))),
		}
		entries = append(entries, e)
		if i < 10_000 {
			want[nameOf(e.Entity)] = map[string]float64{kafka.ProducerByteRate: float64(i + 1)}
		}
	}
	for _, validateOnly := range []bool{true, false} {
		for i, e := range admin.alterAll(1, validateOnly, entries...) {
			if e.ErrorCode != kafka.PolicyViolation {
				t.Fatalf("entry %d of 10001: %s", i, e.ErrorCode)
			}
		}
	}
	for i, e := range admin.alterAll(1, false, entries[:10_000]...) {
		if e.ErrorCode != kafka.NoError {
			t.Fatalf("entry %d of 10000: %s", i, e.ErrorCode)
		}
	}
	if got := admin.allQuotas(); !maps.EqualFunc(want, got, maps.Equal) {
		t.Errorf("described quotas differ: got %d entities, want 10000", len(got))
	}
	b.Stop()
	if got := dial(t, brokertest.Start(t, kafkaModel, dataDir).Plain).allQuotas(); !maps.EqualFunc(want, got, maps.Equal) {
		t.Errorf("quotas differ after restart: got %d entities, want 10000", len(got))
	}
}

// A request just below the size limit, with binary entity names, is applied and
// persisted.
func TestAlterAtRequestSizeLimit(t *testing.T) {
	soak.RacedInSoak(t)
	t.Parallel()
	limit := scaled(8 << 20)
	dataDir := withTempDataDir(t)
	small := func(c *broker.Config) { c.Network.MaxRequestBytes = limit }
	b := brokertest.Start(t, kafkaModel, dataDir, small)
	connect := func() *rawClient {
		p := dial(t, b.Plain)
		p.ioTimeout = 10 * time.Minute // a busy machine needs longer than waitTimeout for such requests
		return p
	}
	admin := connect()
	var entries []message.AlterClientQuotasEntry
	size := func() int { return len(admin.frame(1, &message.AlterClientQuotasRequest{Entries: entries})) - 4 }
	const name = 4096
	for i := range limit / (name + 42) { // an entry has about 40 bytes besides its name
		odd := make([]byte, name)
		for j := range odd {
			odd[j] = byte(i * j)
		}
		odd[0], odd[1] = byte(i), byte(i>>8)
		entries = append(entries, message.AlterClientQuotasEntry{Entity: entityOf(named(kafka.EntityUser, string(odd))), Ops: ops(set(kafka.ProducerByteRate, float64(i+1)))})
	}
	for rest := limit - size(); rest > 200; rest = limit - size() {
		last := fmt.Sprint(rest, strings.Repeat("r", min(rest, name)))
		entries = append(entries, entry(last[:min(rest-100, name)], set(kafka.ProducerByteRate, 1)))
	}
	if got := size(); got > limit || got < limit-100 {
		t.Fatalf("the request has %d bytes", got)
	}
	for i, e := range admin.alterAll(1, false, entries...) {
		if e.ErrorCode != kafka.NoError {
			t.Fatalf("entry %d: %s %.200s", i, e.ErrorCode, deref(e.ErrorMessage))
		}
	}
	want := admin.allQuotas()
	if len(want) != len(entries) {
		t.Errorf("%d of %d entities are described", len(want), len(entries))
	}
	b.Stop()
	b = brokertest.Start(t, kafkaModel, dataDir, small)
	if got := connect().allQuotas(); !maps.EqualFunc(want, got, maps.Equal) {
		t.Errorf("quotas differ after restart: got %d entities, want %d", len(got), len(want))
	}
	entries[len(entries)-1] = entry(strings.Repeat("r", 2*name), set(kafka.ProducerByteRate, 1))
	larger := dial(t, b.Plain)
	larger.writeRaw(larger.frame(1, &message.AlterClientQuotasRequest{Entries: entries})[:1000]) // the length prefix causes the rejection
	larger.expectClosed()
}

// In the kafka model, overrides apply per key and survive a reload. The API cannot
// remove a base quota.
func TestBaseAndOverridePerKey(t *testing.T) {
	t.Parallel()
	file := func(produce, fetch int) string {
		return fileQuota(fmt.Sprintf(`"producerMaxByteRatePerBroker":%d,"consumerMaxByteRatePerBroker":%d`, produce, fetch))
	}
	b, path := startWithCredentials(t, file(1000, 2000), kafkaModel)
	p := dial(t, b.Plain)
	alice := func(step string, produce, fetch float64) {
		t.Helper()
		want := map[string]float64{kafka.ProducerByteRate: produce, kafka.ConsumerByteRate: fetch}
		if diff := cmp.Diff(want, p.describe(match(kafka.EntityUser, matchExact, "alice"))["alice"]); diff != "" {
			t.Errorf("%s: %s", step, diff)
		}
		all := scrape(t, b)
		for quota, limit := range map[string]float64{"produce": produce, "fetch": fetch} {
			if got := all.sum("kaasd_quota_entity_limit_bytes_per_second", "quota", quota, "user", "alice"); got != limit {
				t.Errorf("%s: %s is limited to %v, want %v", step, quota, got, limit)
			}
		}
	}
	alice("from the file", 1000, 2000)
	p.alter("alice", set(kafka.ConsumerByteRate, 5))
	alice("one key altered", 1000, 5)
	reloadCredentials(t, b, path, file(3000, 4000))
	alice("a new file", 3000, 5)
	rejected := p.alterAll(1, false, entry("alice", unset(kafka.ProducerByteRate), set(kafka.ConsumerByteRate, 6)))[0]
	if text := deref(rejected.ErrorMessage); rejected.ErrorCode != kafka.InvalidRequest || !strings.Contains(text, "producer_byte_rate of user alice comes from the credentials file") {
		t.Errorf("removing the file's key: %s %q", rejected.ErrorCode, text)
	}
	alice("rejected removal", 3000, 5)
	p.alter("alice", unset(kafka.ConsumerByteRate))
	alice("the altered key removed", 3000, 4000)
	reloadCredentials(t, b, path, fileQuota(""))
	if got := p.allQuotas(); len(got) != 0 {
		t.Errorf("without quotas in the file: %v", got)
	}
}

// BenchmarkStartWithTenThousandQuotas measures the time until the broker is ready.
func BenchmarkStartWithTenThousandQuotas(b *testing.B) {
	for _, entities := range []int{0, 10_000} {
		b.Run(fmt.Sprint(entities), func(b *testing.B) {
			dir := dataDirWithQuotas(b, entities)
			for b.Loop() {
				started := brokertest.Start(b, kafkaModel, withDataDir(dir))
				b.StopTimer()
				started.Stop()
				b.StartTimer()
			}
		})
	}
}

func dataDirWithQuotas(b *testing.B, entities int) string {
	b.Helper()
	dir, err := os.MkdirTemp(b.TempDir(), "")
	if err != nil {
		b.Fatal(err)
	}
	started := brokertest.Start(b, kafkaModel, withDataDir(dir))
	defer started.Stop()
	var entries []message.AlterClientQuotasEntry
	for i := range entities {
		entries = append(entries, entry(fmt.Sprintf("user-%05d", i), set(kafka.ProducerByteRate, 1<<20)))
	}
	if len(entries) == 0 {
		return dir
	}
	p := dial(b, started.Plain)
	for _, e := range p.alterAll(1, false, entries...) {
		if e.ErrorCode != kafka.NoError {
			b.Fatal(e.ErrorCode)
		}
	}
	return dir
}
