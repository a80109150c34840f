//go:build e2e

package bench

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"kaasd/test/harness"
)

func timeTopics(r *featureRun, partitions int) {
	client, _ := r.start()
	r.command("topic create", "", fmt.Sprint("topic create wide --partitions ", partitions))
	r.time("first record of each", func() error { return r.writeToEach(client, "wide", partitions, 100) })
	r.time("second record of each", func() error { return r.writeToEach(client, "wide", partitions, 100) })
	r.command("topic describe", "", "topic describe wide")
	r.time("/metrics and /v1/status", func() error { return r.get("/metrics", "/v1/status") })
	r.command("topic trim", "", "topic trim wide --to latest --yes")
	r.command("topic delete", "", "topic delete wide --yes")
}

func timeRecords(r *featureRun, records int) {
	r.start()
	r.createTopic("lines", 5)
	var lines strings.Builder
	for i := range records {
		fmt.Fprintf(&lines, `{"order":%d,"customer":"%016x","status":"shipped","warehouse":"north-1"}`+"\n", i, rand.Uint64())
	}
	r.command("topic produce", lines.String(), "topic produce lines")
	if got := r.command("topic consume --group", "", "topic consume lines --group readers"); strings.Count(got, "order") != records {
		r.b.Fatalf("consumed %d records, want %d", strings.Count(got, "order"), records)
	}
	kcat := exec.Command("kcat", "-P", "-b", r.Address, "-t", "lines")
	kcat.Stdin = strings.NewReader(lines.String())
	r.time("kcat -P", kcat.Run)
	r.time("kcat -C", exec.Command("kcat", "-C", "-e", "-b", r.Address, "-t", "lines").Run)
	java := harness.Tool("ProducerPerformance", "--bootstrap-server", r.Address, "--topic", "lines",
		"--num-records", fmt.Sprint(records), "--record-size", "90", "--throughput", "-1")
	r.time("kafka-producer-perf-test.sh", java.Run)
}

func timeGroups(r *featureRun, groups int) {
	client, _ := r.start("--group-initial-rebalance-delay-ms=0")
	r.createTopic("events", 11)
	check(r.b, r.writeToEach(client, "events", 11, 100))
	members := make([]*kgo.Client, groups)
	read := make([][]*kgo.Record, groups)
	r.time("join and read", func() error {
		for i := range members {
			members[i] = r.connect(kgo.ConsumerGroup(fmt.Sprint("g", i)), kgo.ConsumeTopics("events"), kgo.DisableAutoCommit())
		}
		return inParallel(groups, func(i int) error {
			for len(read[i]) < 11 {
				fetches := members[i].PollFetches(r.b.Context())
				if err := fetches.Err(); err != nil {
					return err
				}
				read[i] = append(read[i], fetches.Records()...)
			}
			return nil
		})
	})
	r.time("60 commits of each", func() error {
		return inParallel(groups, func(i int) (err error) {
			for n := 0; n < 60 && err == nil; n++ {
				err = members[i].CommitRecords(r.b.Context(), read[i]...)
			}
			return err
		})
	})
	r.command("group describe", "", "group describe")
	r.time("leave", func() error {
		return inParallel(groups, func(i int) error { return members[i].LeaveGroupContext(r.b.Context()) })
	})
	r.command("group reset", "", "group reset g0 --to earliest --yes")
	var names strings.Builder
	for i := range groups {
		fmt.Fprint(&names, " g", i)
	}
	r.command("group delete", "", "group delete --yes"+names.String())
}

func timeTransactions(r *featureRun, producers int) {
	const transactions = 90
	client, _ := r.start("--group-initial-rebalance-delay-ms=0")
	r.createTopic(txnTopic, txnPartitions)
	var clients []*kgo.Client
	for i := range producers {
		clients = append(clients, r.connect(kgo.TransactionalID(fmt.Sprint("t", i)), kgo.RecordPartitioner(kgo.ManualPartitioner())))
	}
	r.time("90 commits of each", func() error {
		return inParallel(producers, func(i int) (err error) {
			for n := 0; n < transactions && err == nil; n++ {
				err = commitOne(r.b.Context(), clients[i])
			}
			return err
		})
	})
	r.command("topic consume", "", "topic consume "+txnTopic)

	r.createTopic("input", 1)
	for range transactions {
		check(r.b, r.writeToEach(client, "input", 1, 100))
	}
	r.time("90 of each with offsets", func() error {
		return inParallel(producers, func(i int) error { return r.transform(fmt.Sprint("transform", i), transactions) })
	})
}

// transform moves records from the topic "input" to txnTopic, each in a transaction with its offset.
func (r *featureRun) transform(id string, records int) error {
	ctx := r.b.Context()
	session, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(r.Address), kgo.TransactionalID(id), kgo.ConsumerGroup(id),
		kgo.ConsumeTopics("input"), kgo.DefaultProduceTopic(txnTopic), kgo.MetadataMinAge(50*time.Millisecond))
	if err != nil {
		return err
	}
	defer session.Close()
	for range records {
		fetches := session.PollRecords(ctx, 1)
		if err := fetches.Err(); err != nil {
			return err
		}
		if err := session.Begin(); err != nil {
			return err
		}
		if err := session.ProduceSync(ctx, kgo.SliceRecord(fetches.Records()[0].Value)).FirstErr(); err != nil {
			return err
		}
		if committed, err := session.End(ctx, kgo.TryCommit); !committed {
			return fmt.Errorf("%s has not committed: %w", id, err)
		}
	}
	return nil
}

func timeShareGroups(r *featureRun, records int) {
	r.start()
	share := newShareRun(r.b, r.Process, r.Address, records)
	r.clients = append(r.clients, share.members...)
	duration := func(rate float64) time.Duration { return time.Duration(float64(records) / rate * float64(time.Second)) }
	r.record("accept all", duration(share.round()))
	letters := newLetterRun(share)
	r.record("1% dead letters", duration(letters.roundWith(letterTopic, false)))
	r.record("1% dead letters with copies", duration(letters.roundWith(letterTopic, true)))
}

func timeCompaction(r *featureRun, records int) {
	r.start("--log-cleaner-backoff-ms=10")
	log := newDirtyLog(r.b, r.Address, r.DataDir, kgo.NoCompression(), records, func(i int) *kgo.Record {
		return kgo.KeyStringRecord(fmt.Sprint("key-", rand.IntN(records/3)), fmt.Sprintf(`{"order":%d,"status":"shipped"}`, i))
	})
	defer log.remove()
	r.record("compact", log.compact(r.Process))
}

func timeCopies(r *featureRun, megabytes int) {
	r.start()
	r.createTopic("source", 7)
	r.command("perf produce", "", fmt.Sprintf("perf produce --topic source --bytes %dMB", megabytes))
	backup := filepath.Join(r.b.TempDir(), "backup")
	r.time("storage backup", harness.Command(r.Binary, "storage", "backup", backup, "--data-dir", r.DataDir).Run)
	r.time("storage verify", harness.Command(r.Binary, "storage", "verify", backup).Run)
	r.command("topic copy --from-backup", "", "topic copy source --to restored --from-backup "+backup)
	r.command("topic copy --from-bootstrap", "", "topic copy source --to moved --from-bootstrap "+r.Address)
}

func timePolicy(r *featureRun, entries int) {
	_, admin := r.start("--quota-model=kafka", "--authorizer-class-name=acl", "--super-users=User:ANONYMOUS")
	ctx := r.b.Context()
	tenants := "version: 2\ntenants:\n"
	var quotas []kadm.AlterClientQuotaEntry
	var topics []string
	for i := range entries {
		tenants += fmt.Sprintf("  - {name: team%d, namespace: true, produce: 3MiB}\n", i)
		topics = append(topics, fmt.Sprint("topic", i))
		quotas = append(quotas, kadm.AlterClientQuotaEntry{
			Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new(fmt.Sprint("user", i))}},
			Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1e6}},
		})
	}
	r.time("AlterClientQuotas", func() error {
		_, err := admin.AlterClientQuotas(ctx, quotas)
		return err
	})
	if got := r.command("quota describe", "", "quota describe"); !strings.Contains(got, fmt.Sprint("user", entries-1)) {
		r.b.Fatalf("the last quota is missing from:\n%s", got)
	}
	r.command("quota set", "", "quota set --user user0 produce=2MiB")
	r.command("quota set of a default", "", "quota set --user-default produce=2MiB")
	r.time("quota resolve", harness.Command(r.Binary, "quota", "resolve", "--user", "user0", "--http", "http://"+r.HTTP).Run)
	r.command("quota describe --usage", "", "quota describe --usage")
	r.command("quota import", r.command("quota export", "", "quota export"), "quota import -")
	r.command("quota unset", "", "quota unset --user user0 produce")
	r.command("acl add", "", "acl add --user reader --operation read --topic "+strings.Join(topics, " --topic "))
	r.command("tenant apply", tenants, "tenant apply -")
	r.command("tenant list", "", "tenant list")
	r.command("tenant describe", "", "tenant describe team0")
	r.time("/metrics and /v1/status", func() error { return r.get("/metrics", "/v1/status") })
}

// timeRestarts writes about as much in small batches as the write-ahead log holds before each stop.
// Each start lasts until every partition has taken another record.
func timeRestarts(r *featureRun, partitions int) {
	const written, batch = 120 << 20, 4000
	volume := harness.MountImage(r.b, harness.Format{Kind: "ext4"}, filepath.Join(r.b.TempDir(), "image"), 8<<30)
	r.DataDir = filepath.Join(volume.Dir, "data")
	r.start()
	r.createTopic("busy", partitions)
	connect := func() *kgo.Client {
		return r.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
			kgo.ProducerLinger(0))
	}
	restart := func(step string, stop func()) {
		client := connect()
		for range min(written/batch/partitions, 1500) {
			check(r.b, r.writeToEach(client, "busy", partitions, batch))
		}
		client.Close()
		stop()
		start := time.Now()
		r.time(step+": ready", r.Start)
		check(r.b, r.writeToEach(connect(), "busy", partitions, 100))
		r.record(step+": written", time.Since(start))
	}
	restart("after a power cut", func() {
		r.Kill()
		check(r.b, volume.ShutDown())
		harness.Eventually(r.b, volume.Unmount)
		check(r.b, volume.Mount())
	})
	restart("after a kill", func() { r.Kill() })
	restart("after a stop", func() { r.time("stop", r.Stop) })
}

// writeToEach writes a record of a size to each partition, and waits for them all.
func (r *featureRun) writeToEach(client *kgo.Client, topic string, partitions, size int) error {
	ctx, cancel := context.WithTimeout(r.b.Context(), harness.Timeout)
	defer cancel()
	value := make([]byte, size)
	var records []*kgo.Record
	for p := range int32(partitions) {
		records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: value})
	}
	return client.ProduceSync(ctx, records...).FirstErr()
}

func (r *featureRun) get(paths ...string) error {
	for _, path := range paths {
		resp, err := http.Get("http://" + r.HTTP + path)
		if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
		if err != nil || resp.StatusCode != http.StatusOK {
			return fmt.Errorf("%s has status %d: %w", path, resp.StatusCode, err)
		}
	}
	return nil
}

func inParallel(n int, run func(i int) error) error {
	var g errgroup.Group
	for i := range n {
		g.Go(func() error { return run(i) })
	}
	return g.Wait()
}
