package remote

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/tenant"
)

// ownShard acquires a group log.
func (n *node) ownShard(index int32) storage.Log {
	p := storage.Partition{Topic: "__kaasd_groups", Partition: index, ID: kafka.TopicID{15: 2}}
	l, err := n.Acquire(n.c.Context(), n.c.assign(p))
	n.c.must(err)
	return l
}

// timeOffsets is timeCommit for a marked batch of a group, whose tenant is the name's first letter.
func (c *cluster) timeOffsets(l storage.Log, group, value string) time.Duration {
	start := time.Now()
	mark := &storage.Repeatable{Group: group, Tenant: tenant.Name{Pool: group[:1]}}
	a, err := l.AppendWith(batchOf(value), start, storage.AppendOptions{Repeatable: mark})
	if err == nil {
		err = l.Wait(c.Context(), a.NextOffset)
	}
	if err != nil {
		c.Error(err)
	}
	return time.Since(start)
}

func TestOnlyTheListedKindsGetCopies(t *testing.T) {
	for kinds, want := range map[string]struct {
		record, offsets time.Duration
		exempt          float64
	}{
		"records":         {txnTime, slowCommit, 2},
		"offsets":         {slowCommit, txnTime, 2},
		"records,offsets": {txnTime, txnTime, 1},
	} {
		t.Run(kinds, func(t *testing.T) {
			simulateFast(t, func(c *cluster) {
				c.options.Fast.For = strings.Split(kinds, ",")
				n := c.startTimed()
				l, shard := n.own(0), n.ownShard(0)
				equal(c, "time of an offset commit", c.timeOffsets(shard, "g", "o"), want.offsets)
				time.Sleep(copiedObjectAge / 4)
				equal(c, "time of a record", c.timeCommit(l, "r"), want.record)
				time.Sleep(copiedObjectAge / 4)
				equal(c, "time of other state", c.timeCommit(shard, "s"), slowCommit)
				equal(c, "exempt batches", n.fallbacks(fallbackExempt), want.exempt)
			})
		})
	}
}

// A wait for a group's last record must cover its transaction, even if that record is a later copy.
func TestOffsetCommitDoesNotPassOtherState(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		c.options.Fast.For = []string{FastOffsets}
		n := c.startTimed()
		shard := n.ownShard(0)
		c.send(shard, "t")
		equal(c, "time of the commit behind it", c.timeOffsets(shard, "g", "o"), slowCommit)
		equal(c, "objects", n.walObjects(), 1)
	})
}

// Each group has a shard of its own, because a batch without a copy delays those behind it.
func TestTightLoopsLeaveOtherGroupsTheirCopies(t *testing.T) {
	const rate = 32 << 10 // of one broker
	for name, tc := range map[string]struct {
		busy         int // groups of the tenant a
		quiet, value string
	}{
		"a group over the rate, of the same tenant": {1, "a-quiet", strings.Repeat("v", 4000)},
		"many groups of another tenant":             {40, "b-quiet", "v"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(c *cluster) {
				c.useFastCommits(2 * rate)
				c.options.Fast.For = []string{FastRecords, FastOffsets}
				n := c.startTimed()
				shard, topic := n.ownShard(0), n.own(0)
				var stop atomic.Bool
				var loops sync.WaitGroup
				for i := range tc.busy {
					l := n.ownShard(int32(1 + i))
					loops.Go(func() {
						for !stop.Load() {
							c.timeOffsets(l, fmt.Sprint("a", i), tc.value)
						}
					})
				}
				for i := range 20 {
					time.Sleep(200 * time.Millisecond)
					// Each of these is larger than what a busy group leaves of the tokens.
					value := strings.Repeat("q", 200)
					if took := max(c.timeOffsets(shard, tc.quiet, value), c.timeCommit(topic, value)); took > 2*txnTime {
						c.Errorf("round %d: a quiet commit took %v, want at most %v", i, took, 2*txnTime)
					}
				}
				stop.Store(true)
				loops.Wait()
				if n.fallbacks(fallbackTopicRate)+n.fallbacks(fallbackBudget) == 0 {
					c.Error("the busy groups never reached a limit")
				}
			})
		})
	}
}

func TestTightLoopsKeepTheLimitOfTransactions(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		c.options.Fast.For = []string{FastOffsets}
		n := c.start()
		shard := n.ownShard(0)
		var transactions atomic.Int64
		n.kv.SetHook(func(kvtest.Call) fault.Fault {
			transactions.Add(1)
			return fault.Fault{}
		})
		const length = 500 * time.Millisecond
		var loops sync.WaitGroup
		end := time.Now().Add(length)
		for i := range 3 {
			loops.Go(func() {
				for time.Now().Before(end) {
					c.timeOffsets(shard, fmt.Sprint(i), "o")
				}
			})
		}
		loops.Wait()
		if got, want := transactions.Load(), int64(length/(2*fastSpacing)); got < want || got > want+2 {
			c.Errorf("got %d transactions from one of two brokers, want %d", got, want)
		}
	})
}
