package group

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/group/classic"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// hangingLog calls hang before each append.
type hangingLog struct {
	storage.Log
	hang func()
}

func (l *hangingLog) Append(b record.Batch, now time.Time) (storage.Appended, error) {
	l.hang()
	return l.Log.Append(b, now)
}

func isSet(t *timers) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.heap) > 0
}

// The test fires the timers itself, because virtual time stands still while they wait for a mutex.
func TestHungWriteEvictsNoMemberAndBlocksNoMonitoring(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &hangingLog{newLog(t, LogConfig(storage.FlushInterval)), func() {}}
		c, err := Open(t.Context(), log, testOptions(), zap.NewNop())
		wantCode(t, "Open", err, kafka.NoError)
		defer c.Close()
		joined := c.Join(time.Now(), "g", classicJoin("")).await()
		c.Sync(time.Now(), "g", &classic.SyncRequest{MemberID: joined.MemberID, Generation: 1}).await()
		members := func() int {
			return c.Statuses(func(kafka.TopicID, int32) (storage.Offsets, bool) { return storage.Offsets{}, true })[0].Members
		}
		var firing sync.WaitGroup
		log.hang = func() {
			time.Sleep(time.Minute)
			if got := members(); got != 1 {
				t.Errorf("during the write: got %d members, want 1", got)
			}
			// The timer that is now due takes the group's lock as soon as the write ends.
			s := c.shard.Load()
			firing.Go(func() { s.fireTimers(time.Now()) })
			for isSet(s.timers) {
				runtime.Gosched()
			}
		}
		commit := &CommitRequest{MemberID: joined.MemberID, Generation: 1, Topics: offset(1, 0, 1)}
		wantCode(t, "Commit", c.Commit(t.Context(), time.Now(), "g", commit), kafka.NoError)
		log.hang = func() {}
		firing.Wait()
		for _, step := range []struct {
			after time.Duration
			want  int
		}{{0, 1}, {maxGrace - time.Second, 1}, {time.Second, 0}} {
			time.Sleep(step.after)
			c.shard.Load().fireTimers(time.Now())
			if got := members(); got != step.want {
				t.Errorf("after another %v: got %d members, want %d", step.after, got, step.want)
			}
		}
	})
}
