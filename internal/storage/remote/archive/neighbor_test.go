package archive

import (
	"context"
	"fmt"
	"io"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/limit/turns"
	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/tenant"
)

// Blocks and link are a sixteenth of 4 MiB and 40 MB/s. So 16 blocks still take 1.7 s together.
const (
	replayBlock  = blockBytes / 16
	replayBlocks = 16 // in each log
	linkSpeed    = 40e6 / 16
	linkLatency  = 25 * time.Millisecond
)

// consumer is a storage.Reader that measures its waits.
type consumer struct {
	tenant turns.Tenant
	waits  turns.Waits
	bytes  atomic.Int64
}

func newConsumer(name string) *consumer {
	return &consumer{tenant: turns.Tenant{User: name, Weight: 1}}
}

func (c *consumer) Tenant() turns.Tenant               { return c.tenant }
func (c *consumer) BeginWait(cause turns.Cause) func() { return c.waits.Begin(cause).End }
func (c *consumer) waited() time.Duration              { return c.waits.Waited(turns.ForDownloads).Total }

// neighbors is a broker with an empty cache behind a slow link. Its logs all have the same segments.
type neighbors struct {
	*fixture
	ctx     context.Context
	replays sync.WaitGroup
	gets    atomic.Int64
	opened  int32
}

// withNeighbors gives each log some blocks to replay, which are followed by the given checkpoints.
func withNeighbors(t *testing.T, noTurns bool, rest [][]record.Batch, test func(*testing.T, *neighbors)) {
	t.Helper()
	withFixture(t, func(t *testing.T, f *fixture) {
		f.configure(func(c *storage.Config) { c.SegmentAge = time.Millisecond }) // prevents merges
		for range replayBlocks {
			f.checkpoint(sized(replayBlock))
			sleep(time.Second)
		}
		for _, batches := range rest {
			f.checkpoint(batches...)
			sleep(time.Second)
		}
		f.options.NoTurns = noTurns
		f.options.RetentionInterval = time.Hour
		f.restart()
		ctx, cancel := context.WithCancel(t.Context())
		n := &neighbors{fixture: f, ctx: ctx}
		link := &objecttest.Link{Bucket: f.bucket}
		link.SetDownloadSpeed(linkSpeed)
		f.store.o.Bucket = samePartitions{link}
		f.bucket.SetHook(func(c objecttest.Call) fault.Fault {
			if c.Method != objecttest.Get || !strings.HasSuffix(c.Name, segmentSuffix) {
				return fault.Fault{}
			}
			n.gets.Add(1)
			return fault.Fault{Delay: linkLatency}
		})
		defer n.replays.Wait()
		defer cancel()
		test(t, n)
	})
}

// samePartitions serves the objects of partition 0 for all partitions.
type samePartitions struct{ object.Bucket }

func (b samePartitions) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	parts := strings.Split(name, "/")
	parts[2] = "0"
	return b.Bucket.Get(ctx, strings.Join(parts, "/"), offset, length)
}

// open returns a further log, which shares no cached block with the others.
func (n *neighbors) open(topic string) *Log {
	n.opened++
	o := n.log.o
	o.Partition.TopicPartition = kafka.TopicPartition{Topic: topic, Partition: n.opened}
	l, err := n.store.Open(n.ctx, o)
	must(n.t, err)
	return l
}

// consume reads the offsets [from, to) as a fetch does, and returns how long that took.
func (n *neighbors) consume(l *Log, c *consumer, from, to int64) time.Duration {
	start := time.Now()
	for from < to && n.ctx.Err() == nil {
		r := storage.Read{Offset: from, MaxBytes: math.MaxInt, AtLeast1: true, Miss: storage.MissLoad, Reader: c}
		s, err := l.Read(n.ctx, r, to, nil)
		switch {
		case err != nil:
			n.t.Errorf("read offset %d: %v", from, err)
			return 0
		case s.Records != nil:
			c.bytes.Add(int64(s.Records.Size()))
			s.Records.Release()
			from = s.Next
		case s.Queued:
			end := c.BeginWait(turns.ForDownloads)
			n.await(s.Loading)
			end()
		default:
			n.await(s.Loading)
		}
	}
	return time.Since(start)
}

func (n *neighbors) await(loading <-chan struct{}) {
	select {
	case <-loading:
	case <-n.ctx.Done():
	}
}

// replay starts reading a number of partitions at once.
func (n *neighbors) replay(c *consumer, partitions int) {
	for range partitions {
		l := n.open("replayed")
		n.replays.Go(func() { n.consume(l, c, 0, replayBlocks) })
	}
	synctest.Wait()
}

// smallSegments returns n checkpoints of a few records each.
func smallSegments(n int) (checkpoints [][]record.Batch) {
	for range n {
		checkpoints = append(checkpoints, []record.Batch{sized(100), sized(100)})
	}
	return checkpoints
}

func TestQuietReaderPassesAReplay(t *testing.T) {
	for _, partitions := range []int{64, 400} { // the latter fill the queue
		for _, noTurns := range []bool{false, true} {
			t.Run(fmt.Sprint(partitions, " partitions, noTurns=", noTurns), func(t *testing.T) {
				withNeighbors(t, noTurns, smallSegments(1), func(t *testing.T, n *neighbors) {
					ads, shop := newConsumer("ads"), newConsumer("shop")
					n.replay(ads, partitions)
					sleep(2 * time.Second)
					if noTurns { // it takes as long as the replay's queue
						l := n.open("orders")
						n.replays.Go(func() { n.consume(l, shop, replayBlocks, n.end) })
						sleep(3 * time.Second)
						equal(t, "bytes of shop after 3 s", shop.bytes.Load(), 0)
						equal(t, "waits", ads.waited()+shop.waited(), 0)
						return
					}
					took := n.consume(n.open("orders"), shop, replayBlocks, n.end)
					t.Logf("shop took %v", took)
					if took > 500*time.Millisecond || shop.waited() > 0 || ads.waited() < time.Second {
						t.Errorf("shop took %v and waited %v, and ads waited %v, want under 0.5 s, 0, and over 1 s",
							took, shop.waited(), ads.waited())
					}
				})
			})
		}
	}
}

func TestLoneReplayKeepsItsRate(t *testing.T) {
	for _, partitions := range []int{1, 20} {
		took := map[bool]time.Duration{}
		for _, noTurns := range []bool{false, true} {
			withNeighbors(t, noTurns, nil, func(t *testing.T, n *neighbors) {
				start := time.Now()
				n.replay(newConsumer("ads"), partitions)
				equal(t, "running downloads", n.gets.Load(), int64(min(partitions, 16)))
				n.replays.Wait()
				took[noTurns] = time.Since(start)
				equal(t, "GETs", n.gets.Load(), int64(partitions*replayBlocks))
			})
		}
		rate := float64(partitions*replayBlocks*replayBlock) / took[false].Seconds()
		t.Logf("%d partitions: %v with turns, %v without, %.0f%% of the link", partitions, took[false], took[true], 100*rate/linkSpeed)
		if rate < 0.9*linkSpeed || took[true] < took[false]*9/10 {
			t.Errorf("%d partitions: got %.0f B/s and %v, want 90%% of the link, and of the rate with %v", partitions, rate, took[false], took[true])
		}
	}
}

func TestTwoReplaysDivideTheLink(t *testing.T) {
	withNeighbors(t, false, nil, func(t *testing.T, n *neighbors) {
		ads, logs := newConsumer("ads"), newConsumer("logs")
		n.replay(ads, 300)
		n.replay(logs, 20)
		sleep(2 * time.Second) // ads has had a head start
		ads.bytes.Store(0)
		logs.bytes.Store(0)
		sleep(10 * time.Second)
		part := float64(logs.bytes.Load()) / float64(ads.bytes.Load()+logs.bytes.Load())
		t.Logf("logs got %.2f", part)
		if part < 0.4 || part > 0.6 {
			t.Errorf("the replay with few partitions got %.2f of the bytes, want about half", part)
		}
	})
}

func TestClientIDsShareTheirTenantsTurns(t *testing.T) {
	withNeighbors(t, false, nil, func(t *testing.T, n *neighbors) {
		for i := range 30 {
			c := newConsumer("ANONYMOUS")
			c.tenant.ClientID = fmt.Sprint(i)
			n.replay(c, 1)
		}
		equal(t, "running downloads", n.gets.Load(), 16)
	})
}

func TestReplayDoesNotEndAnotherTenantsReadAhead(t *testing.T) {
	withNeighbors(t, false, smallSegments(1+readAheadBlocks), func(t *testing.T, n *neighbors) {
		n.replay(newConsumer("ads"), 64)
		shop, l := newConsumer("shop"), n.open("orders")
		n.consume(l, shop, replayBlocks, replayBlocks+1)
		sleep(2 * time.Second)
		equal(t, "time for the blocks that were read ahead", n.consume(l, shop, replayBlocks+1, n.end), 0)
	})
}

func TestBlockOfTwoTenantsIsDownloadedOnce(t *testing.T) {
	withNeighbors(t, false, smallSegments(1), func(t *testing.T, n *neighbors) {
		ads, shop, l := newConsumer("ads"), newConsumer("shop"), n.open("shared")
		for range 40 {
			_, err := n.open("replayed").Read(n.ctx, storage.Read{AtLeast1: true, Miss: storage.MissLoad, Reader: ads}, 1, nil)
			must(t, err)
		}
		var ofAds time.Duration
		n.replays.Go(func() { ofAds = n.consume(l, ads, replayBlocks, n.end) })
		synctest.Wait()
		ofShop := n.consume(l, shop, replayBlocks, n.end)
		n.replays.Wait()
		sleep(time.Minute)
		if ofShop > 500*time.Millisecond || ofAds != ofShop {
			t.Errorf("shop took %v and ads %v, want the same, below 0.5 s", ofShop, ofAds)
		}
		equal(t, "GETs", n.gets.Load(), 40+1)
	})
}

func TestLookupByTimeTakesItsReadersTurns(t *testing.T) {
	const late = 1 << 50
	withNeighbors(t, false, [][]record.Batch{{timed(late)}}, func(t *testing.T, n *neighbors) {
		n.replay(newConsumer("ads"), 40)
		for _, name := range []string{"shop", "ads"} {
			c, start := newConsumer(name), time.Now()
			found, err := n.open("orders").OffsetFor(storage.WithReader(n.ctx, c), late)
			must(t, err)
			equal(t, "offset", found.Offset, replayBlocks)
			equal(t, name+" takes over a second", time.Since(start) > time.Second, name == "ads")
			equal(t, name+" shows as waiting", c.waited() > 0, name == "ads")
			before := c.waited()
			sleep(time.Millisecond)
			equal(t, "wait after the lookup", c.waited(), before)
		}
	})
}

// payers returns the tenants that have pending loads in c.
func payers[V cacheable](c *cache[V]) (list []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key := range c.loads.tenants {
		list = append(list, fmt.Sprint(key))
	}
	return list
}

func TestWhoseTurnsADownloadTakes(t *testing.T) {
	for name, tt := range map[string]struct {
		start func(*fixture)
		want  turns.Tenant
	}{
		"consumer": {func(f *fixture) {
			_, _ = f.log.Read(f.t.Context(), storage.Read{AtLeast1: true, Reader: newConsumer("shop")}, 1, nil)
		}, user("shop")},
		"coordinator": {func(f *fixture) {
			o := f.log.o
			o.Partition.Topic = kafka.InternalPrefix + "groups"
			l, _ := f.store.Open(f.t.Context(), o)
			_, _ = l.Read(f.t.Context(), storage.Read{AtLeast1: true}, 1, nil)
		}, turns.Urgent},
		"merge": {func(f *fixture) { _ = f.log.mergeRun(f.segments()) }, turns.Own("merge")},
		"compaction": {func(f *fixture) {
			f.configure(func(c *storage.Config) {
				c.Compact = true
				c.Holding = tenant.New(zap.NewNop()).OpenTopic("orders", tenant.Owner{User: "owner"})
			})
			f.store.cleaner.Wake()
		}, user("owner")},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(t *testing.T, f *fixture) {
				f.checkpoint(sized(blockBytes/2), sized(blockBytes/2)) // they need an index
				f.restart()
				f.countGets()
				var work sync.WaitGroup
				defer work.Wait()
				work.Go(func() { tt.start(f) })
				for i := 0; i < 600 && payers(f.store.indexes) == nil; i++ {
					sleep(100 * time.Millisecond)
				}
				equal(t, "tenants that load an index", payers(f.store.indexes), []string{fmt.Sprint(tt.want)})
				sleep(time.Second)
				equal(t, "tenants that load blocks", payers(f.store.blocks), []string{fmt.Sprint(tt.want)})
			})
		})
	}
}
