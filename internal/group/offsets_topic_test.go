package group

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// monitor follows __consumer_offsets as a lag monitor does.
type monitor struct {
	position int64
	offsets  map[string]int64
}

func (m *monitor) catchUp(t *testing.T, c *Coordinator) {
	t.Helper()
	p, err := c.shard.Load().offsetsPartition(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for m.position < p.Offsets().HighWatermark {
		s, err := p.Read(storage.Read{Offset: m.position, MaxBytes: 500, AtLeast1: true})
		if err != nil || s.Records == nil {
			t.Fatalf("read at %d: got %v, %v, want records", m.position, s.Records, err)
		}
		var data bytes.Buffer
		_, _ = s.Records.WriteTo(&data)
		for rest := data.Bytes(); len(rest) > 0; {
			var b record.Batch
			if b, rest, err = record.Next(rest); err != nil {
				t.Fatal(err)
			}
			for r, err := range b.Records() {
				wantCode(t, "record", err, kafka.NoError)
				m.apply(t, r)
			}
		}
	}
}

func (m *monitor) apply(t *testing.T, r record.Record) {
	var key kmsg.OffsetCommitKey
	var value kmsg.OffsetCommitValue
	wantCode(t, "key", key.ReadFrom(r.Key), kafka.NoError)
	name := fmt.Sprint(key.Group, key.Topic, key.Partition)
	m.position = r.Offset + 1
	if r.Value == nil {
		delete(m.offsets, name)
		return
	}
	wantCode(t, "value", value.ReadFrom(r.Value), kafka.NoError)
	m.offsets[name] = value.Offset
}

func TestOffsetsTopicMatchesCommittedOffsets(t *testing.T) {
	groups := []string{"g", "h"}
	for seed := range uint64(5) {
		random := rand.New(rand.NewPCG(seed, 0))
		log := newLog(t, LogConfig(storage.FlushInterval))
		c, stop := start(t, log, testOptions())
		follower := monitor{offsets: map[string]int64{}}
		for step := range int64(400) {
			ctx := t.Context()
			now := time.Now()
			name := groups[random.IntN(2)]
			producer := kafka.Producer{ID: random.Int64N(2)}
			topics := offset(byte(1+random.IntN(2)), random.Int32N(2), step)
			if random.IntN(4) == 0 {
				topics[0].Partitions[0].Expires = math.MaxInt64
			}
			switch random.IntN(14) { // the model is the coordinator, so requests may fail
			case 0, 1, 2:
				_ = c.CommitPending(ctx, now, name, producer, &CommitRequest{Generation: -1, Topics: topics}, verified)
			case 3, 4:
				_ = c.EndTxn(ctx, now, name, producer, math.MaxInt64, random.IntN(2) == 0)
			case 5:
				_, _ = c.DeleteOffsets(ctx, now, name, topics)
			case 6:
				_ = c.Delete(ctx, now, name)
			case 7:
				c.DropTopics(now, topics[0].ID)
			case 8:
				wantCode(t, "snapshot", c.shard.Load().snapshot(ctx), kafka.NoError)
			case 9:
				follower.catchUp(t, c)
				stop()
				time.Sleep(time.Millisecond) // a real reload takes longer than a microsecond per record
				c, stop = start(t, log, testOptions())
			default:
				mustCommit(t, c, name, topics)
			}
			if random.IntN(3) > 0 {
				continue
			}
			want := map[string]int64{}
			for _, name := range groups {
				for _, topic := range allOffsets(t, c, name) {
					for _, p := range topic.Partitions {
						want[fmt.Sprint(name, topic.Name, p.Partition)] = p.Offset
					}
				}
			}
			for _, m := range []*monitor{&follower, {offsets: map[string]int64{}}} {
				m.catchUp(t, c)
				if diff := cmp.Diff(want, m.offsets); diff != "" {
					t.Fatalf("seed %d, step %d, follower %t (-want +got):\n%s", seed, step, m == &follower, diff)
				}
			}
		}
	}
}

// heldLog reports no commits beyond limit.
type heldLog struct {
	storage.Log
	limit int64
}

func (l *heldLog) Offsets() storage.Offsets {
	o := l.Log.Offsets()
	o.HighWatermark = min(o.HighWatermark, l.limit)
	return o
}

func TestOffsetsTopicHidesUncommittedChanges(t *testing.T) {
	log := &heldLog{Log: newLog(t, LogConfig(storage.FlushInterval)), limit: math.MaxInt64}
	c, err := Open(t.Context(), log, testOptions(), zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	want := func(offset int64) {
		t.Helper()
		m := monitor{offsets: map[string]int64{}}
		m.catchUp(t, c)
		if got := m.offsets["gb0"]; got != offset {
			t.Fatalf("got offset %d, want %d", got, offset)
		}
	}
	mustCommit(t, c, "g", offset(1, 0, 1))
	want(1)
	log.limit = log.Offsets().End
	large := offset(1, 0, 0)
	large[0].Partitions[0].Metadata = strings.Repeat("m", 4000)
	for i := range int64(200) { // enough for a compaction
		large[0].Partitions[0].Offset = 2 + i
		mustCommit(t, c, "g", large)
	}
	want(1)
	log.limit = math.MaxInt64
	want(201)
}

// stalledLog fails to commit until the caller gives up.
type stalledLog struct{ storage.Log }

func (stalledLog) Wait(ctx context.Context, _ int64) error { return ctx.Err() }

func TestOffsetsTopicWaitsForTheWholeState(t *testing.T) {
	c, _ := start(t, stalledLog{newLog(t, LogConfig(storage.FlushInterval))}, testOptions())
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := c.shard.Load().offsetsPartition(ctx)
	wantCode(t, "offsetsPartition", err, kafka.NotLeaderOrFollower)
}

func TestFirstReaderMissesNoConcurrentCommit(t *testing.T) {
	const groups, commits = 4, 50
	c := open(t, nil)
	var wg sync.WaitGroup
	for g := range groups {
		wg.Go(func() {
			for i := range int32(commits) {
				r := &CommitRequest{Generation: -1, Topics: offset(1, i, 1)}
				wantCode(t, "Commit", c.Commit(t.Context(), time.Now(), fmt.Sprint(g), r), kafka.NoError)
			}
		})
	}
	m := monitor{offsets: map[string]int64{}}
	m.catchUp(t, c)
	wg.Wait()
	m.catchUp(t, c)
	if got := len(m.offsets); got != groups*commits {
		t.Errorf("got %d offsets, want %d", got, groups*commits)
	}
}
