package group

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/fatal"
	"kaasd/internal/group/classic"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/storagetest"
)

const commitDelay = 100 * time.Millisecond

func TestRequestsWaitForSlowCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := storagetest.NewFaultyLog(newLog(t, LogConfig(storage.FlushInterval)))
		log.Set(storagetest.Fault{Delay: commitDelay})
		c, _ := start(t, log, testOptions())
		waits := func(what string, f func()) {
			t.Helper()
			begin := time.Now()
			f()
			if got := time.Since(begin); got != commitDelay {
				t.Errorf("%s took %v, want %v", what, got, commitDelay)
			}
		}
		waits("Commit", func() { mustCommit(t, c, "g", offset(1, 0, 5)) })

		// A canceled commit stays in flight, and does not stop the shard.
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		for what, read := range map[string]func(){
			"FetchOffsets":    func() { fetchOffset(t, c, "g", 1, 0) },
			"FetchAllOffsets": func() { allOffsets(t, c, "g") },
			"Describe":        func() { describe(t, c, "g") },
			"List":            func() { list(t, c) },
		} {
			err := c.Commit(canceled, time.Now(), "g", &CommitRequest{Generation: -1, Topics: offset(1, 0, 6)})
			wantCode(t, "canceled commit", err, kafka.CoordinatorNotAvailable)
			waits(what, read)
		}

		static := classicJoin("")
		static.InstanceID = "i"
		id := c.Join(time.Now(), "g", static).await().MemberID
		waits("Sync", func() {
			result, err := c.Sync(time.Now(), "g", &classic.SyncRequest{MemberID: id, Generation: 1}).Result(t.Context())
			wantCode(t, "Sync", errors.Join(err, result.Err), kafka.NoError)
		})
		waits("Join of a restarted static member", func() {
			result, err := c.Join(time.Now(), "g", static).Result(t.Context())
			wantCode(t, "Join", errors.Join(err, result.Err), kafka.NoError)
			id = result.MemberID
		})
		waits("Leave", func() { leave(t, c, id) })
		waits("DeleteOffsets", func() {
			_, err := c.DeleteOffsets(t.Context(), time.Now(), "g", offset(1, 0, 0))
			wantCode(t, "DeleteOffsets", err, kafka.NoError)
		})
		waits("Delete", func() { wantCode(t, "Delete", c.Delete(t.Context(), time.Now(), "g"), kafka.NoError) })
	})
}

func TestFailedCommitDiscardsState(t *testing.T) {
	for outcome, want := range map[storagetest.Outcome]string{storagetest.FailStored: "b:0:2", storagetest.FailLost: "b:0:1"} {
		synctest.Test(t, func(t *testing.T) {
			disk, o := newLog(t, LogConfig(storage.FlushInterval)), testOptions()
			log := storagetest.NewFaultyLog(disk)
			c, stop := start(t, log, o)
			mustCommit(t, c, "g", offset(1, 0, 1))
			id := newMember(c, "other")
			waiting := c.Join(time.Now(), "other", classicJoin(""))

			log.Set(storagetest.Fault{Delay: commitDelay, Outcome: outcome})
			const unavailable = kafka.CoordinatorNotAvailable
			wantCode(t, "Commit", c.Commit(t.Context(), time.Now(), "g", &CommitRequest{Generation: -1, Topics: offset(1, 0, 2)}), unavailable)
			wantCode(t, "waiting Join", waiting.await().Err, unavailable)
			time.Sleep(time.Minute) // every reload fails
			wantCode(t, "FetchOffsets", c.FetchOffsets(t.Context(), "g", offset(1, 0, 0)), unavailable)
			wantCode(t, "Heartbeat", c.Heartbeat(time.Now(), "other", &classic.HeartbeatRequest{MemberID: id, Generation: 1}), unavailable)
			if got := usage(c); got != [numAccounts]int64{} {
				t.Errorf("got %v bytes charged, want none", got)
			}

			stop()
			c, _ = start(t, disk, o)
			wantOffsets(t, c, want)
		})
	}
}

// flakyLog fails Wait while failing is set.
type flakyLog struct {
	storage.Log
	failing atomic.Bool
}

func (l *flakyLog) Wait(ctx context.Context, offset int64) error {
	if l.failing.Load() {
		return storagetest.ErrCommit
	}
	return l.Log.Wait(ctx, offset)
}

func TestCoordinatorReloadsWhenLogRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &flakyLog{Log: newLog(t, LogConfig(storage.FlushInterval))}
		c, _ := start(t, log, testOptions())
		mustCommit(t, c, "g", offset(1, 0, 1))
		id := stableMember(t, c, classicJoin(""))
		before := usage(c)

		log.failing.Store(true)
		err := c.Commit(t.Context(), time.Now(), "g", &CommitRequest{MemberID: id, Generation: 1, Topics: offset(1, 0, 2)})
		wantCode(t, "Commit", err, kafka.CoordinatorNotAvailable)
		time.Sleep(time.Second)
		log.failing.Store(false)
		time.Sleep(2 * time.Second)

		wantOffsets(t, c, "b:0:2")
		wantCode(t, "Heartbeat", c.Heartbeat(time.Now(), "g", &classic.HeartbeatRequest{MemberID: id, Generation: 1}), kafka.NoError)
		if got := usage(c); got != before {
			t.Errorf("got %v bytes charged, want %v", got, before)
		}
		time.Sleep(time.Minute)
		if got := describe(t, c, "g").State; got != classic.Empty {
			t.Errorf("got %v after the session timeout, want Empty", got)
		}
	})
}

func TestStoppedShardDoesNotTruncateLog(t *testing.T) {
	log := newLog(t, LogConfig(storage.FlushInterval))
	c, stop := start(t, log, testOptions())
	mustCommit(t, c, "g", offset(1, 0, 1))
	stop()
	wantCode(t, "snapshot", c.shard.Load().snapshot(t.Context()), kafka.CoordinatorNotAvailable)
	c, _ = start(t, log, testOptions())
	wantOffsets(t, c, "b:0:1")
}

type panickingLog struct{ storage.Log }

func (panickingLog) Append(record.Batch, time.Time) (storage.Appended, error) { panic("injected") }

func TestPanicDuringUpdateIsFatal(t *testing.T) {
	c, _ := start(t, panickingLog{newLog(t, LogConfig(storage.FlushInterval))}, testOptions())
	defer func() {
		if v := recover(); !fatal.Is(v) {
			t.Errorf("recovered %v, want a fatal panic", v)
		}
	}()
	mustCommit(t, c, "g", offset(1, 0, 1))
}
