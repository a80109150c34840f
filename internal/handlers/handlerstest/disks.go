package handlers

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/group/offsetstopic"
	"kaasd/internal/handlers/fetch"
	"kaasd/internal/handlers/groupapi"
	"kaasd/internal/kafka"
	"kaasd/internal/partition"
	"kaasd/internal/server"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// hangingDisk is a file system whose syncs take no time, or a minute while hangs is set.
type hangingDisk struct {
	vfs.FS
	hangs atomic.Bool
}

func (d *hangingDisk) OpenWrite(name string) (vfs.File, error) {
	f, err := d.FS.OpenWrite(name)
	return hangingFile{f, d}, err
}

type hangingFile struct {
	vfs.File
	disk *hangingDisk
}

func (f hangingFile) Sync() error {
	if f.disk.hangs.Load() {
		time.Sleep(time.Minute)
	}
	return f.File.Sync()
}

// withHungDisk runs test in virtual time on a real store, which has been fast until then.
func withHungDisk(t *testing.T, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		disk := &hangingDisk{FS: vfs.Memory()}
		r := newFixture(t, onDisk(disk), func(s *setup) { s.flush = storage.FlushAlways })
		r.commitOffset(r.topic("t", 1), "")
		synctest.Wait()
		disk.hangs.Store(true)
		test(t, r)
		disk.hangs.Store(false)
		time.Sleep(time.Hour)
	})
}

func TestCommitFailsInTimeOnDiskThatWasFast(t *testing.T) {
	withHungDisk(t, func(t *testing.T, r *fixture) {
		p := r.connect(plainListener)
		for range 2 { // the retry waits behind the first commit
			var resp message.OffsetCommitResponse
			wantDuration(t, groupapi.MaxCommitWait, func() { p.get(kafka.KeyOffsetCommit, 9, commitOf("g", "", -1, 2), &resp) })
			if got := resp.Topics[0].Partitions[0].ErrorCode; got != kafka.CoordinatorNotAvailable {
				t.Errorf("got %s, want COORDINATOR_NOT_AVAILABLE", got)
			}
		}
		if got := p.committedOffset("g"); got != 2 {
			t.Errorf("after the stall: got offset %d, want 2 from a coordinator that still runs", got)
		}
	})
}

func TestOffsetsTopicFailsInTimeOnDiskThatWasFast(t *testing.T) {
	withHungDisk(t, func(t *testing.T, r *fixture) {
		committer := r.connect(plainListener)
		frame := committer.frame(kafka.KeyOffsetCommit, 9, commitOf("g", "", -1, 2))
		if _, err := committer.session.Serve(t.Context(), &server.Request{Frame: frame, Received: time.Now()}); err != nil {
			t.Fatal(err)
		}
		wantDuration(t, fetch.OffsetsPartitionTimeout, func() {
			got := r.connect(plainListener).listOffset(7, offsetstopic.Name, partition.Latest, -1)
			if got.ErrorCode != kafka.NotLeaderOrFollower {
				t.Errorf("got %s, want NOT_LEADER_OR_FOLLOWER", got.ErrorCode)
			}
		})
	})
}
