//go:build e2e

package container

import (
	"cmp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/test/harness"
	"kaasd/test/harness/container"
)

const polledPartitions = 100

// pollUntilRecord fetches all partitions without a session, as librdkafka does, until one has a record.
func pollUntilRecord(c *harness.Conn, wait time.Duration, polls *atomic.Int64) error {
	topic := kmsg.FetchRequestTopic{Topic: idleTopic}
	for p := range int32(polledPartitions) {
		topic.Partitions = append(topic.Partitions, kmsg.FetchRequestTopicPartition{Partition: p, CurrentLeaderEpoch: -1, PartitionMaxBytes: mib})
	}
	req := kmsg.FetchRequest{
		Version: 11, ReplicaID: -1, MaxWaitMillis: int32(wait.Milliseconds()), MinBytes: 1, MaxBytes: mib, SessionEpoch: -1,
		Topics: []kmsg.FetchRequestTopic{topic},
	}
	var resp kmsg.FetchResponse
	for {
		if err := cmp.Or(c.RoundTrip(&req, &resp), kerr.ErrorForCode(resp.ErrorCode)); err != nil {
			return err
		}
		polls.Add(1)
		for _, p := range resp.Topics[0].Partitions {
			if p.ErrorCode != 0 || len(p.RecordBatches) > 0 {
				return kerr.ErrorForCode(p.ErrorCode)
			}
		}
	}
}

func TestWaitingFetchesHoldUpNoCommit(t *testing.T) {
	for _, tt := range []struct {
		name      string
		consumers int
		wait      time.Duration
		spent     bool // the budget of the fetches
	}{
		{"default-wait", 1000, 500 * time.Millisecond, false},
		{"long-wait", 1000, 20 * time.Second, false},
		{"beyond-the-budget", 3000, 20 * time.Second, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := container.NewNode(t).Reserve().Add(container.Options{Memory: 256 * mib})
			b := c.RunBroker(harness.Binary(t))
			harness.CreateTopic(t, []string{b.Address}, idleTopic, polledPartitions, nil)
			client, err := kgo.NewClient(kgo.SeedBrokers(b.Address), kgo.DefaultProduceTopic(idleTopic))
			harness.Must(t, err)
			defer client.Close()
			var offsets kadm.Offsets
			for p := range int32(polledPartitions) { // a smaller request needs no reservation
				offsets.AddOffset(idleTopic, p, 0, -1)
			}
			commit := func() time.Duration {
				start := time.Now()
				harness.Must(t, kadm.NewClient(client).CommitAllOffsets(t.Context(), "other", offsets))
				return time.Since(start)
			}
			commit()

			var consumers sync.WaitGroup
			defer consumers.Wait()
			var polls atomic.Int64
			start := time.Now()
			for range tt.consumers {
				conn, err := harness.Dial(b.Address, time.Minute)
				harness.Must(t, err)
				consumers.Go(func() {
					defer conn.Close()
					if err := pollUntilRecord(conn, tt.wait, &polls); err != nil {
						t.Errorf("a consumer got no record: %v", err)
					}
				})
			}
			var slowest time.Duration
			for range 50 {
				time.Sleep(100 * time.Millisecond)
				slowest = max(slowest, commit())
			}
			pollRate := float64(polls.Load()) / float64(tt.consumers) / time.Since(start).Seconds()
			warned := strings.Contains(b.Output(), "fetches are delayed")
			harness.Must(t, client.ProduceSync(t.Context(), &kgo.Record{}).FirstErr())
			consumers.Wait()

			stats := c.Stats()
			t.Logf("the slowest commit took %v, each consumer polled %.2f times a second, and the peak was %d MiB", slowest, pollRate, stats.PeakHeld/mib)
			if slowest > 500*time.Millisecond {
				t.Errorf("the slowest commit took %v, want about one sync", slowest)
			}
			if most := 1 / min(tt.wait, time.Second).Seconds(); pollRate > most {
				t.Errorf("each consumer polled %.2f times a second, want at most %v", pollRate, most)
			}
			if warned != tt.spent {
				t.Errorf("the log warns of delayed fetches: %t, want %t", warned, tt.spent)
			}
			if stats.Kills > 0 || stats.PeakHeld > 256*mib {
				t.Errorf("got %d kills and a peak of %d MiB, want none within 256 MiB", stats.Kills, stats.PeakHeld/mib)
			}
		})
	}
}
