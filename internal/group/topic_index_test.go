package group

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// The index is exact, so a deletion visits every group that has the topic and no other.
func wantExactIndex(t *testing.T, c *Coordinator) {
	t.Helper()
	s := c.shard.Load()
	for topic := range byte(4) {
		id := kafka.TopicID{topic}
		got := slices.SortedFunc(maps.Keys(s.byTopic.find([]kafka.TopicID{id})), compareNames)
		want := slices.DeleteFunc(s.all(), func(g *group) (lacks bool) {
			g.read(func() { lacks = !g.hasTopic(id) })
			return lacks
		})
		if !slices.Equal(got, want) || slices.Contains(s.byTopic.topics(), id) != (len(want) > 0) {
			t.Fatalf("topic %d: the index has %d groups, want %d", topic, len(got), len(want))
		}
	}
}

func TestTopicIndexFollowsOffsets(t *testing.T) {
	random, ctx := rand.New(rand.NewPCG(1, 2)), t.Context()
	log := newLog(t, LogConfig(storage.FlushOS))
	c, stop := start(t, log, testOptions())
	for step := range 1000 {
		name, topic := fmt.Sprint("g", random.IntN(3)), byte(random.IntN(4))
		producer := kafka.Producer{ID: random.Int64N(2)}
		request := &CommitRequest{Generation: -1, Topics: offset(topic, random.Int32N(2), int64(step))}
		var err error
		switch n := random.IntN(30); {
		case n < 8:
			err = c.Commit(ctx, time.Now(), name, request)
		case n < 16:
			err = c.CommitPending(ctx, time.Now(), name, producer, request, verified)
		case n < 23:
			err = c.EndTxn(ctx, time.Now(), name, producer, math.MaxInt64, n%2 == 0)
		case n < 27:
			c.DropTopics(time.Now(), kafka.TopicID{topic})
			if left := c.shard.Load().byTopic.find([]kafka.TopicID{{topic}}); len(left) > 0 {
				t.Fatalf("%d groups keep a deleted topic", len(left))
			}
		case n < 29:
			_ = c.Delete(ctx, time.Now(), name) // it may not exist
		default:
			stop()
			c, stop = start(t, log, testOptions())
		}
		wantCode(t, "request", err, kafka.NoError)
		wantExactIndex(t, c)
	}
}

func TestTopicIndexFollowsShareState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBed(t)
		b.acquireOne()
		wantExactIndex(t, b.Coordinator)
		b.restart()
		wantExactIndex(t, b.Coordinator)
		b.DropTopics(time.Now(), sharedPartition.Topic)
		wantExactIndex(t, b.Coordinator)
		if b.shard.Load().find("g").hasTopic(sharedPartition.Topic) {
			t.Error("the share group keeps a deleted topic")
		}
	})
}

// The test would hang if the deletion locked the other group.
func TestTopicDeletionVisitsOnlyItsGroups(t *testing.T) {
	c := open(t, nil)
	mustCommit(t, c, "reader", offset(1, 0, 5))
	mustCommit(t, c, "other", offset(2, 0, 5))
	c.shard.Load().find("other").read(func() { c.DropTopics(time.Now(), kafka.TopicID{1}) })
	if got := fetchOffset(t, c, "reader", 1, 0); got != -1 {
		t.Errorf("got offset %d of a deleted topic", got)
	}
}
