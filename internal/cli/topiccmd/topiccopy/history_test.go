package topiccopy

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/output"
	"kaasd/test/soak"
)

const historyPartitions = parallelPartitions + 1

func eagerCleaner(c *broker.Config) { c.Properties["log.cleaner.backoff.ms"] = "1" }

// history is a topic of a running broker that is written to, compacted and trimmed.
type history struct {
	*site
	rng    *rand.Rand
	from   *client.Cluster
	topic  string
	policy string
	serial int
	// committed has each record that was ever committed, by the serial number in its header.
	committed map[int]*kgo.Record
}

func serialOf(r *kgo.Record) int { return must(strconv.Atoi(string(r.Headers[0].Value))) }

func readAll(t *testing.T, c *client.Cluster, p client.Partition) (records []*kgo.Record) {
	for r, err := range c.Read(t.Context(), p, p.Start, false) {
		records = append(records, must(r, err))
	}
	return records
}

func tableOf(records []*kgo.Record) map[string]int {
	table := map[string]int{}
	for _, r := range records {
		table[string(r.Key)] = serialOf(r)
		if r.Value == nil {
			delete(table, string(r.Key))
		}
	}
	return table
}

// change makes a transaction, and may move the start of a partition as retention does.
func (h *history) change() {
	ctx := h.t.Context()
	var records []*kgo.Record
	for range 1 + h.rng.IntN(40) {
		h.serial++
		r := &kgo.Record{Topic: h.topic, Partition: h.rng.Int32N(historyPartitions), Key: fmt.Append(nil, h.rng.IntN(6))}
		r.Headers = []kgo.RecordHeader{{Value: fmt.Append(nil, h.serial)}}
		r.Timestamp = time.Now().Add(time.Duration(h.serial) * time.Millisecond) // each batch rolls a segment
		if h.rng.IntN(5) > 0 {
			r.Value = make([]byte, 100)
		}
		records = append(records, r)
	}
	commit := h.rng.IntN(4) > 0
	h.ok(h.from.BeginTransaction())
	h.ok(h.from.ProduceSync(ctx, records...).FirstErr())
	h.ok(h.from.EndTransaction(ctx, kgo.TransactionEndTry(commit)))
	for _, r := range records {
		if commit {
			h.committed[serialOf(r)] = r
		}
	}
	if h.policy != "compact" {
		p := must(h.from.Partitions(ctx, h.topic))[h.rng.IntN(historyPartitions)]
		must(h.from.DeleteRecords(ctx, h.topic, map[int32]int64{p.Index: p.Start + h.rng.Int64N(p.End-p.Start+1)}))
	}
}

// plan follows the advice for a partition of which the source has nothing left to compare.
func (h *history) plan() *Copy {
	ctx := h.t.Context()
	c, err := Plan(ctx, h.Options)
	if err == nil || !h.KeepOffsets {
		return must(c, err)
	}
	command := regexp.MustCompile(`--partition (\S+)`).FindStringSubmatch(err.Error())
	if command == nil {
		h.t.Fatal(err)
	}
	for index := range strings.SplitSeq(command[1], ",") {
		i := must(strconv.Atoi(index))
		copied := readAll(h.t, h.Target, must(h.Target.Partitions(ctx, h.topic))[i])
		if copied[len(copied)-1].Offset >= must(h.from.Partitions(ctx, h.topic))[i].Start {
			h.t.Fatal(err)
		}
		must(h.Target.DeleteRecords(ctx, h.topic, map[int32]int64{int32(i): -1}))
	}
	return h.site.plan()
}

// copied returns the serial numbers of the target's records.
func (h *history) copied() (serials []int) {
	partitions, _ := h.Target.Partitions(h.t.Context(), h.topic) // the topic may not exist yet
	for _, p := range partitions {
		for _, r := range readAll(h.t, h.Target, p) {
			serials = append(serials, serialOf(r))
		}
	}
	return serials
}

// run copies while the source changes, and is interrupted after a number of requests. If it
// succeeds, the target must have what the source had throughout.
func (h *history) run(requests int) (finished bool) {
	ctx, interrupt := context.WithCancel(h.t.Context())
	defer interrupt()
	began := h.serial
	c := h.plan()
	found := h.copied()
	defer func() {
		if kept := h.copied(); h.policy == "delete" && slices.ContainsFunc(found, func(n int) bool { return !slices.Contains(kept, n) }) {
			h.t.Errorf("the run found the records %v, and has left only %v", found, kept)
		}
	}()
	h.change()
	changes := 3
	c.progress.show = func(output.Progress) {
		requests--
		if requests == 0 {
			interrupt()
		}
		if changes > 0 && h.rng.IntN(3) == 0 {
			changes--
			h.change()
		}
	}
	_, err := c.Run(ctx)
	if ctx.Err() != nil {
		return false
	}
	h.ok(err)
	targets := must(h.Target.Partitions(ctx, h.topic))
	for i, p := range must(h.from.Partitions(ctx, h.topic)) {
		h.check(p, readAll(h.t, h.Target, targets[i]), began)
	}
	return true
}

func (h *history) check(source client.Partition, copied []*kgo.Record, began int) {
	has, newest, previous := map[int]bool{}, map[string]int{}, 0
	for _, r := range copied {
		serial := serialOf(r)
		original := h.committed[serial]
		if original == nil || serial <= previous || (h.KeepOffsets && r.Offset != original.Offset) {
			h.t.Fatalf("%s: record %d at offset %d is aborted, doubled or displaced", source, serial, r.Offset)
		}
		has[serial] = true
		newest[string(r.Key)] = serial
		previous = serial
	}
	for serial, r := range h.committed {
		held := r.Partition == source.Index && serial <= began && r.Offset >= source.Start
		replaced := h.policy != "delete" && newest[string(r.Key)] > serial
		if held && !has[serial] && !replaced {
			h.t.Errorf("%s: the copy lacks offset %d with key %s", source, r.Offset, r.Key)
		}
	}
}

func TestCopyOfAChangingSource(t *testing.T) {
	for seed := range soak.Runs(6, 1800) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := &history{site: newSite(t), rng: rand.New(rand.NewPCG(seed, 0)), topic: "t", committed: map[int]*kgo.Record{}}
			h.from = must(client.Dial(t.Context(), brokertest.Start(t, eagerCleaner).Plain, kgo.TransactionalID("t"), kgo.ProducerLinger(0),
				kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(10*time.Millisecond)))
			defer h.from.Close()
			h.Source = Live{h.from}
			h.policy = []string{"delete", "compact", "compact,delete"}[seed%3]
			h.KeepOffsets = seed%2 == 1
			h.Target = connect(t, brokertest.Start(t, eagerCleaner).Plain)
			h.Configs = client.Configs{"max.message.bytes": new("400")}
			h.ok(h.from.CreateTopic(t.Context(), client.Topic{Name: h.topic, Partitions: historyPartitions, Replicas: -1},
				client.Configs{"cleanup.policy": &h.policy, "segment.ms": new("1"), "min.cleanable.dirty.ratio": new("0")}))
			for _, requests := range []int{1 + h.rng.IntN(6), 1 + h.rng.IntN(12), -1, 1 + h.rng.IntN(6), -1} {
				h.change()
				h.change()
				if finished := h.run(requests); finished && !h.KeepOffsets {
					return
				}
			}
			must(h.plan().Run(t.Context()))
			targets := must(h.Target.Partitions(t.Context(), h.topic))
			for i, p := range must(h.from.Partitions(t.Context(), h.topic)) {
				got := slices.DeleteFunc(readAll(t, h.Target, targets[i]), func(r *kgo.Record) bool { return r.Offset < p.Start })
				if want := readAll(t, h.from, p); targets[i].End != p.End || !maps.Equal(tableOf(got), tableOf(want)) {
					t.Errorf("%s: got %v up to offset %d, want %v up to %d", p, tableOf(got), targets[i].End, tableOf(want), p.End)
				}
			}
		})
	}
}
