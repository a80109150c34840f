//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// dead-letters.txt has the results of Kafka 4.4.0.
func TestShareGroupDeadLettersAsInKafka(t *testing.T) {
	t.Parallel()
	want, err := os.ReadFile("testdata/groups/dead-letters.txt")
	harness.Must(t, err)
	b := runGroupBroker(t)
	got := harness.Run(t, harness.Java(harness.KafkaClassPath(), "testdata/groups/DeadLetters.java", b.Address))
	got = regexp.MustCompile(`(?m)^(SLF4J|\[|\d{4}-).*\n`).ReplaceAllString(got, "") // the clients' logs
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("-Kafka +kaasd:\n%s", diff)
	}
}

const createTarget = "topic create dlq --partitions 3 --config errors.deadletterqueue.group.enable=true"

func TestShareGroupDeadLettersOfLibrdkafka(t *testing.T) {
	t.Parallel()
	b := runShareBroker(t)
	harness.Run(t, harness.CommandLine(b.Binary, b.Address, createTarget))
	harness.RunTool(t, "ConfigCommand", "--bootstrap-server", b.Address, "--alter", "--group", "g",
		"--add-config", "errors.deadletterqueue.topic.name=dlq,errors.deadletterqueue.copy.record.enable=true")
	b.startProcess(harness.Command(harness.Cache("venv", "bin", "python"), "testdata/groups/share_rejecter.py", b.Address))
	b.readInBackground(b.connect(kgo.ConsumeTopics("dlq")))
	for _, value := range b.produce("bad") {
		b.must(b.WaitUntil(func() bool { return b.wasRead(value) }))
	}
	b.wantLag("g", 0)
}

const queuedJobs = 10_000

// jobQueue has franz-go workers that reject every tenth job, always release one in a hundred, and accept the others.
type jobQueue struct {
	*groupBroker
	accepted  [queuedJobs]atomic.Bool
	delivered atomic.Int64 // the number of the last job that a worker got
}

func ackOfJob(job int) kgo.AckStatus {
	switch {
	case job%10 == 0:
		return kgo.AckReject
	case job%100 == 1:
		return kgo.AckRelease
	}
	return kgo.AckAccept
}

func TestEachJobIsAcceptedOrADeadLetter(t *testing.T) {
	kill := func(q *jobQueue, b *harness.Broker, _ int) {
		b.Kill()
		q.must(b.Start())
	}
	killOrRestart := func(q *jobQueue, b *harness.Broker, round int) {
		if round >= 3 {
			q.must(b.Stop())
		}
		kill(q, b, round)
	}
	for name, tc := range map[string]struct {
		brokers, rounds int
		fault           func(q *jobQueue, b *harness.Broker, round int)
	}{
		"single node":                   {0, 10, nil},
		"20 kills":                      {0, 20, kill},
		"cluster":                       {3, 10, nil},
		"crashes and a rolling restart": {3, 6, killOrRestart},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := startJobQueue(t, tc.brokers)
			for round := range tc.rounds {
				q.submit(round*queuedJobs/tc.rounds, (round+1)*queuedJobs/tc.rounds)
				if tc.fault != nil {
					tc.fault(q, q.All()[round%len(q.All())], round)
					q.connectAdmin()
				}
			}
			q.wantLag("g", 0)
			q.check(tc.fault != nil)
		})
	}
}

func startJobQueue(t *testing.T, brokers int) *jobQueue {
	q := &jobQueue{groupBroker: &groupBroker{t: t, Broker: harness.RunWithUsers(t, brokers, nil)}}
	q.connectAdmin()
	harness.Run(t, harness.CommandLine(q.Binary, q.Address, "topic create input --partitions 6"))
	harness.Run(t, harness.CommandLine(q.Binary, q.Address, createTarget))
	harness.SetGroupConfigs(t, q.client, "g", "share.auto.offset.reset=earliest",
		"errors.deadletterqueue.topic.name=dlq", "errors.deadletterqueue.copy.record.enable=true")
	for range 3 {
		// An acknowledgement waits for the open fetch from its broker, and the workers wait for each one.
		client, err := kgo.NewClient(kgo.SeedBrokers(q.Address), kgo.ShareGroup("g"), kgo.ConsumeTopics("input"),
			kgo.FetchMaxWait(20*time.Millisecond), kgo.MetadataMinAge(100*time.Millisecond))
		q.must(err)
		t.Cleanup(client.Close)
		go q.work(client)
	}
	return q
}

func (q *jobQueue) work(client *kgo.Client) {
	for ctx := q.t.Context(); ctx.Err() == nil; {
		for r := range client.PollRecords(ctx, 20).RecordsAll() {
			job, _ := strconv.Atoi(string(r.Value))
			q.accepted[job].Store(ackOfJob(job) == kgo.AckAccept)
			r.Ack(ackOfJob(job))
			q.delivered.Store(max(q.delivered.Load(), int64(job)))
		}
		_ = client.FlushAcks(ctx) // a lost acknowledgement leads to another delivery
	}
}

// submit produces jobs, and returns while the workers are in the middle of them.
func (q *jobQueue) submit(from, to int) {
	var records []*kgo.Record
	for job := from; job < to; job++ {
		records = append(records, &kgo.Record{Topic: "input", Partition: int32(job / 7 % 6), Value: fmt.Append(nil, job)})
	}
	q.must(q.client.ProduceSync(q.t.Context(), records...).FirstErr())
	for deadline := time.Now().Add(harness.Timeout); q.delivered.Load() < int64(from+to)/2; time.Sleep(100 * time.Microsecond) {
		if time.Now().After(deadline) {
			q.t.Fatalf("the workers have not reached job %d", (from+to)/2)
		}
	}
}

func (q *jobQueue) check(hadFaults bool) {
	ctx, cancel := context.WithTimeout(q.t.Context(), harness.Timeout)
	defer cancel()
	ends, err := q.admin.ListEndOffsets(ctx, "dlq")
	q.must(err)
	q.must(ends.Error())
	total := 0
	ends.Each(func(o kadm.ListedOffset) { total += int(o.Offset) })
	letters := map[string]int{}
	for reader, read := q.connect(kgo.ConsumeTopics("dlq")), 0; read < total; {
		fetches := reader.PollFetches(ctx)
		q.must(fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { letters[string(r.Value)]++ })
		read += fetches.NumRecords()
	}
	q.t.Logf("%d letters for %d jobs", total, len(letters))
	for job := range queuedJobs {
		outcomes := letters[fmt.Sprint(job)]
		if q.accepted[job].Load() {
			outcomes++
		}
		repeated := outcomes > 1 && !hadFaults
		if outcomes == 0 || repeated {
			q.t.Fatalf("job %d has %d letters, and accepted is %t", job, letters[fmt.Sprint(job)], q.accepted[job].Load())
		}
	}
}
