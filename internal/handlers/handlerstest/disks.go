package handlerstest

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/storage"
	"kaasd/internal/storage/storagetest"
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

// WithHungDisk runs test in virtual time on a real store, which has been fast until then.
func WithHungDisk(t *testing.T, test func(*testing.T, *Fixture)) {
	synctest.Test(t, func(t *testing.T) {
		disk := &hangingDisk{FS: vfs.Memory()}
		r := NewFixture(t, OnDisk(disk), func(s *Setup) { s.Flush = storage.FlushAlways })
		r.CommitOffset(r.Topic("t", 1), "")
		synctest.Wait()
		disk.hangs.Store(true)
		test(t, r)
		disk.hangs.Store(false)
		time.Sleep(time.Hour)
	})
}

// OnDisk stores the data in fs, which lets a test simulate a restart.
func OnDisk(fs vfs.FS) func(*Setup) { return func(s *Setup) { s.FS = fs } }

// FlushTime is how long a sync of a slow log takes in tests.
const FlushTime = 10 * time.Millisecond

// WithSlowGroupLog runs test in virtual time, with the topic "t" and a group log whose commits take FlushTime.
func WithSlowGroupLog(t *testing.T, test func(*Fixture, *storagetest.FaultyLog), opts ...func(*Setup)) {
	synctest.Test(t, func(t *testing.T) {
		var log *storagetest.FaultyLog
		r := NewFixture(t, append(opts, func(s *Setup) {
			s.WrapGroups = func(stored storage.Log) storage.Log {
				log = storagetest.NewFaultyLog(stored)
				return log
			}
		})...)
		defer time.Sleep(time.Hour) // lets the last commit finish
		defer r.RunGroups()()
		r.Topic("t", 1)
		log.Set(storagetest.Fault{Delay: FlushTime})
		test(r, log)
	})
}
