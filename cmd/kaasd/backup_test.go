package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/storage/backup"
	"kaasd/internal/storage/control"
	"kaasd/test/harness"
	"kaasd/test/soak"
)

func runBroker(t testing.TB, dir string, flags ...string) (*harness.Process, string) {
	p, addresses, err := startBroker(dir, flags...)
	harness.Must(t, err)
	t.Cleanup(p.Kill)
	return p, addresses["PLAINTEXT"]
}

func newClient(t testing.TB, address string, opts ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(opts, kgo.SeedBrokers(address), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerLinger(0), kgo.MetadataMinAge(10*time.Millisecond))...)
	harness.Must(t, err)
	t.Cleanup(c.Close)
	return c
}

func mustRun(t testing.TB, args ...string) {
	t.Helper()
	if out, err := harness.Command("kaasd", args...).CombinedOutput(); err != nil {
		t.Fatalf("kaasd %v: %v\n%s", args, err, out)
	}
}

// Transaction n writes n to the topics a, b and table. The offset of a is committed after it.
// A share group accepts the records of b.
func TestBackupsUnderLoadRestore(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, address := runBroker(t, dir, "--log-retention-check-interval-ms=50", "--log-cleaner-backoff-ms=10",
		"--group-share-min-heartbeat-interval-ms=50", "--group-share-heartbeat-interval-ms=50")
	small := new("1048576")
	for topic, configs := range map[string]map[string]*string{
		"a": nil, "b": nil,
		"table":    {"cleanup.policy": new("compact"), "segment.bytes": small, "min.cleanable.dirty.ratio": new("0.01")},
		"expiring": {"retention.bytes": small, "segment.bytes": small},
	} {
		harness.CreateTopic(t, []string{address}, topic, 1, configs)
	}
	ctx, stop := context.WithCancel(t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer stop()
	repeat := func(step func() error) {
		load.Go(func() {
			for ctx.Err() == nil {
				if err := step(); err != nil && ctx.Err() == nil {
					t.Error(err)
					return
				}
				time.Sleep(5 * time.Millisecond)
			}
		})
	}
	var committed atomic.Int64
	producer, admin := newClient(t, address, kgo.TransactionalID("tx")), kadm.NewClient(newClient(t, address))
	repeat(func() error {
		n := []byte(strconv.FormatInt(committed.Load(), 10))
		padding := []kgo.RecordHeader{{Key: "padding", Value: make([]byte, 200_000)}}
		if err := producer.BeginTransaction(); err != nil {
			return err
		}
		results := producer.ProduceSync(ctx, &kgo.Record{Topic: "a", Value: n}, &kgo.Record{Topic: "b", Value: n},
			&kgo.Record{Topic: "table", Key: []byte("k"), Value: n, Headers: padding}, &kgo.Record{Topic: "expiring", Headers: padding})
		if err := results.FirstErr(); err != nil {
			return err
		}
		if err := producer.EndTransaction(ctx, kgo.TryCommit); err != nil {
			return err
		}
		offsets := kadm.Offsets{}
		offsets.AddOffset("a", 0, 2*committed.Add(1), -1) // a record and a marker each
		return admin.CommitAllOffsets(ctx, "g", offsets)
	})
	repeat(func() error {
		if _, err := admin.CreateTopic(ctx, 1, 1, nil, "brief"); err != nil {
			return err
		}
		c, err := kgo.NewClient(kgo.SeedBrokers(address))
		if err != nil {
			return err
		}
		defer c.Close()
		if err := c.ProduceSync(ctx, &kgo.Record{Topic: "brief"}).FirstErr(); err != nil {
			return err
		}
		_, err = admin.DeleteTopic(ctx, "brief")
		return err
	})
	var accepted atomic.Int64 // the offset after the last accepted record
	worker := newClient(t, address, kgo.ShareGroup("workers"), kgo.ConsumeTopics("b"), kgo.FetchMaxWait(50*time.Millisecond))
	repeat(func() error {
		records := worker.PollFetches(ctx).Records()
		worker.MarkAcks(kgo.AckAccept)
		err := worker.FlushAcks(ctx)
		if err == nil && len(records) > 0 {
			accepted.Store(records[len(records)-1].Offset + 1)
		}
		return err
	})
	harness.Eventually(t, func() error {
		if accepted.Load() == 0 {
			return errors.New("the share group has accepted no record")
		}
		return nil
	})

	type progress struct{ committed, accepted int64 }
	backups, rounds := map[string]progress{}, 3
	if soak.On {
		rounds = 40
	}
	for round := range rounds {
		for next := committed.Load() + 8; committed.Load() < next && !t.Failed(); {
			time.Sleep(time.Millisecond)
		}
		restored := t.TempDir()
		backups[restored] = progress{committed.Load(), accepted.Load()}
		mustRun(t, "storage", "backup", restored+"/data", "--data-dir", dir+"/data", fmt.Sprint("--link=", round > 0))
	}
	harness.Eventually(t, func() error { // the load must have included both ways of removing records
		starts, err := admin.ListStartOffsets(ctx, "expiring")
		if _, statErr := os.Stat(dir + "/data/table-0/cleaner-checkpoint"); err != nil || statErr != nil || starts["expiring"][0].Offset == 0 {
			return fmt.Errorf("no retention or compaction: %v, %v, %v", starts, err, statErr)
		}
		return nil
	})
	stop()
	issued, _, err := newClient(t, address).ProducerID(t.Context())
	harness.Must(t, err)
	for restored, before := range backups {
		mustRun(t, "storage", "verify", restored+"/data")
		checkRestore(t, restored, before.committed, before.accepted, issued)
	}
}

// checkRestore starts a broker on a backup. issued is a producer ID from after the backup.
func checkRestore(t *testing.T, dir string, acknowledged, accepted, issued int64) {
	p, address := runBroker(t, dir)
	defer p.Kill()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c := newClient(t, address, kgo.ConsumeTopics("a", "b", "table"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer c.Close()
	offsets, err := kadm.NewClient(c).FetchOffsets(ctx, "g")
	harness.Must(t, err)
	ends, err := kadm.NewClient(c).ListEndOffsets(ctx, "a", "b")
	harness.Must(t, err)
	if at, end := offsets["a"][0].At, ends["a"][0].Offset; at > end || at < 2*(acknowledged-1) {
		t.Errorf("got the committed offset %d, want %d to %d", at, 2*(acknowledged-1), end)
	}
	describe := kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "workers"}}}
	shared, err := describe.RequestWith(ctx, c)
	harness.Must(t, err)
	if len(shared.Groups[0].Topics) != 1 {
		t.Fatalf("got the share state %+v, want that of b", shared.Groups)
	}
	if at, end := shared.Groups[0].Topics[0].Partitions[0].StartOffset, ends["b"][0].Offset; at > end || at < accepted {
		t.Errorf("got the share start offset %d, want %d to %d", at, accepted, end)
	}
	// The backup may have caught this topic at any step of its creation or deletion.
	if _, err := kadm.NewClient(c).CreateTopic(ctx, 1, 1, nil, "brief"); !errors.Is(err, kerr.TopicAlreadyExists) {
		harness.Must(t, err)
	}
	harness.Must(t, c.ProduceSync(ctx, &kgo.Record{Topic: "brief"}).FirstErr())
	if id, _, err := c.ProducerID(ctx); err != nil || id <= issued {
		t.Errorf("got the producer ID %d (%v), want one above %d", id, err, issued)
	}
	topics := []string{"a", "b", "table"}
	for _, topic := range topics {
		harness.Must(t, c.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte("end")}).FirstErr())
	}
	next := map[string]int64{}
	for ended := 0; ended < len(topics); {
		fetches := c.PollFetches(ctx)
		harness.Must(t, fetches.Err())
		for _, r := range fetches.Records() {
			if string(r.Key) == "end" {
				ended++
				continue
			}
			n, _ := strconv.ParseInt(string(r.Value), 10, 64)
			if r.Topic != "table" && n != next[r.Topic] {
				t.Fatalf("%s: got transaction %d, want %d", r.Topic, n, next[r.Topic])
			}
			next[r.Topic] = n + 1
		}
	}
	if next["a"] < acknowledged || next["b"] != next["a"] || next["table"] != next["a"] {
		t.Errorf("got the transactions %v, want the same in each topic and at least %d", next, acknowledged)
	}
	if log := p.Output(); strings.Contains(log, `"level":"error"`) || !strings.Contains(log, "aborting all open transactions") {
		t.Errorf("want no error, and fenced producers:\n%s", log)
	}
}

func TestBrokerReleasesTheSnapshotOfAKilledBackup(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), strings.Repeat("long", 30)) // too long for the address of a socket
	harness.Must(t, os.Mkdir(dir, 0o700))
	p, _ := runBroker(t, dir)
	c, err := control.Dial(t.Context(), dir+"/data", backup.Operation)
	harness.Must(t, err)
	harness.Must(t, c.Receive(nil))
	links := dir + "/data/.control/snapshot/*"
	if kept, _ := filepath.Glob(links); len(kept) == 0 {
		t.Fatal("the snapshot has no links")
	}
	c.Close()
	harness.Must(t, waitForLog(p, "released the snapshot"))
	if kept, _ := filepath.Glob(links); len(kept) > 0 {
		t.Errorf("the broker keeps %v", kept)
	}
}

// BenchmarkBackup copies 512 MiB from a running broker, beside a producer that waits for each record.
func BenchmarkBackup(b *testing.B) {
	dir := b.TempDir()
	_, address := runBroker(b, dir)
	harness.CreateTopic(b, []string{address}, "t", 8, nil)
	c := newClient(b, address, kgo.DefaultProduceTopic("t"), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	for range 1024 {
		harness.Must(b, c.ProduceSync(b.Context(), &kgo.Record{Value: make([]byte, 512<<10)}).FirstErr())
	}
	timed := func(script string) (took, slowest time.Duration) {
		dest := b.TempDir()
		defer os.RemoveAll(dest)
		done, start := make(chan error, 1), time.Now()
		go func() { done <- harness.Command("sh", "-c", fmt.Sprintf(script, dir+"/data", dest+"/copy")).Run() }()
		for len(done) == 0 {
			sent := time.Now()
			harness.Must(b, c.ProduceSync(b.Context(), &kgo.Record{}).FirstErr())
			slowest = max(slowest, time.Since(sent))
			time.Sleep(time.Millisecond)
		}
		took = time.Since(start)
		harness.Must(b, <-done)
		return took, slowest
	}
	for b.Loop() {
		harness.Must(b, harness.Command("sync", "-f", dir).Run())
		const cp = "mkdir %[2]s && cp -a %[1]s/t-* %[2]s"
		plain, _ := timed(cp)
		synced, _ := timed(cp + " && sync %[2]s/*/*")
		took, slowest := timed("kaasd storage backup --data-dir %s %s")
		b.ReportMetric(plain.Seconds()/took.Seconds(), "x-cp")
		b.ReportMetric(synced.Seconds()/took.Seconds(), "x-cp+sync")
		b.ReportMetric(slowest.Seconds()*1000, "slowest-produce-ms")
	}
}
