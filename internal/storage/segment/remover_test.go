package segment

import (
	"errors"
	"path"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

// largeFiles is a file system on which each segment that awaits its removal has the same large size.
type largeFiles struct {
	vfs.FS
	size   int64
	linked bool // a backup has each of them too

	onRename func(to string) // may be nil

	mu      sync.Mutex
	free    int64
	removed int
}

func awaitsRemoval(name string) bool {
	return strings.HasSuffix(name, logSuffix) && strings.HasSuffix(path.Dir(name), deleteSuffix)
}

func (f *largeFiles) Stat(name string) (int64, error) {
	if awaitsRemoval(name) {
		return f.size, nil
	}
	return f.FS.Stat(name)
}

func (f *largeFiles) Shared(name string) (bool, error) { return f.linked && awaitsRemoval(name), nil }

func (f *largeFiles) Remove(name string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if strings.HasSuffix(name, logSuffix) {
		f.removed++
		if !f.linked {
			f.free += f.size
		}
	}
	return f.FS.Remove(name)
}

func (f *largeFiles) Rename(from, to string) error {
	if f.onRename != nil {
		f.onRename(to)
	}
	return f.FS.Rename(from, to)
}

func (f *largeFiles) Free(string) (int64, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.free, nil
}

func (f *largeFiles) setFree(bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.free = bytes
}

const ampleSpace = 100 << 30

// removalFixture has two logs of four segments. Each segment takes a second of the remover's time.
type removalFixture struct {
	*Store
	t    *testing.T
	fs   *largeFiles
	logs []*Log
}

func withRemovals(t *testing.T, test func(*removalFixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &removalFixture{t: t, fs: &largeFiles{FS: vfs.Memory(), size: removalRate, free: ampleSpace}}
		f.Store = openStore(t, testOptions(f.fs, "/data"))
		for index := range int32(2) {
			f.logs = append(f.logs, fourSegments(t, f.Store, kafka.TopicPartition{Topic: "old", Partition: index}))
		}
		test(f)
		f.work.Wait()
		wantNothingToRemove(t, f.Store)
		stop(t, f.Store)
	})
}

func fourSegments(t *testing.T, s *Store, tp kafka.TopicPartition) *Log {
	c := defaultConfig()
	c.SegmentBytes = minPacedBytes
	l, err := s.Open(tp, ordersID, c)
	must(t, err)
	for range 4 {
		appendBatch(t, l, batch(1, 0, strings.Repeat("x", minPacedBytes/2)))
	}
	syncFiles(t, l)
	synctest.Wait() // for the early writes
	return l.(*Log)
}

func wantNothingToRemove(t *testing.T, s *Store) {
	t.Helper()
	names, err := s.o.FS.ReadDir(s.o.Dir)
	must(t, err)
	if waiting := s.remover.waiting.Load(); waiting != 0 || strings.Contains(strings.Join(names, " "), deleteSuffix) {
		t.Errorf("got %d waiting bytes and the files %v, want nothing left to remove", waiting, names)
	}
}

func (f *removalFixture) deleteTopic() {
	for _, l := range f.logs {
		must(f.t, f.Delete(l.tp, ordersID))
	}
}

func (f *removalFixture) trim() {
	for _, l := range f.logs {
		_, err := l.DeleteRecords(f.t.Context(), 3)
		must(f.t, err)
	}
}

func (f *removalFixture) wantRemoved(after time.Duration, want int) {
	f.t.Helper()
	time.Sleep(after)
	synctest.Wait()
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	if f.fs.removed != want {
		f.t.Errorf("got %d removed segments, want %d", f.fs.removed, want)
	}
}

func (f *removalFixture) wantFree(want int64) {
	f.t.Helper()
	if got, _, err := f.FreeSpace(); got != want || err != nil {
		f.t.Errorf("got %d free bytes and %v, want %d", got, err, want)
	}
}

func TestRemovalsArePacedAndCountAsFree(t *testing.T) {
	retain := func(f *removalFixture) {
		for _, l := range f.logs {
			c := *l.cfg.Load()
			c.RetentionBytes = 1
			l.Configure(c)
		}
		f.retain(t.Context(), time.Now())
	}
	for name, tt := range map[string]struct {
		free     func(*removalFixture)
		segments int
	}{"deletion": {(*removalFixture).deleteTopic, 8}, "trim": {(*removalFixture).trim, 6}, "retention": {retain, 6}} {
		t.Run(name, func(t *testing.T) {
			withRemovals(t, func(f *removalFixture) {
				tt.free(f)
				for n := 1; n <= tt.segments; n++ {
					f.wantRemoved(time.Second/2, n)
					f.wantFree(ampleSpace + int64(tt.segments)*removalRate)
					time.Sleep(time.Second / 2)
				}
			})
		})
	}
}

func TestSegmentsCountAsFreeOnTheirWayToTheRemover(t *testing.T) {
	withRemovals(t, func(f *removalFixture) {
		l := f.logs[0]
		before := l.Size()
		f.fs.onRename = func(to string) {
			if awaitsRemoval(to) {
				f.wantFree(ampleSpace + before - sizeOf(l.segments()))
			}
		}
		l.deleteSegmentsBelow(3)
		f.wantRemoved(0, 1)
	})
}

func TestStartOnAFullDiskRemovesFirst(t *testing.T) {
	withRemovals(t, func(f *removalFixture) {
		f.trim()
		stop(f.t, f.Store)
		f.fs.setFree(0)
		f.Store = openStore(f.t, testOptions(f.fs, "/data"))
		f.wantRemoved(0, 6)
		f.remover.start()
	})
}

func TestRemovalsTakeFiveMinutesAtMost(t *testing.T) {
	withRemovals(t, func(f *removalFixture) {
		f.fs.size = 200 * removalRate
		must(f.t, f.Delete(f.logs[0].tp, ordersID))
		f.wantRemoved(maxRemovalDelay/3, 2)
		f.wantRemoved(maxRemovalDelay*2/3, 4)
	})
}

func TestNoRemovalWaitsNearTheReserve(t *testing.T) {
	withRemovals(t, func(f *removalFixture) {
		f.deleteTopic()
		f.wantRemoved(0, 1)
		f.fs.setFree(0)
		f.wantRemoved(removalRest, 8)
	})
	withRemovals(t, func(f *removalFixture) {
		f.fs.setFree(0)
		f.trim()
		wantNothingToRemove(f.t, f.Store)
	})
}

func TestWriteTakesTheSpaceThatAwaitsRemoval(t *testing.T) {
	withRemovals(t, func(f *removalFixture) {
		f.deleteTopic()
		f.wantRemoved(0, 1)
		l := openLog(f.t, f.Store, defaultConfig())
		for n := 2; n <= 9; n++ {
			f.fs.setFree(0) // another program takes all that there is
			_, err := l.Append(batch(1, 0, "x"), noon.Add(time.Duration(n)*freeSpaceTTL))
			if full := errors.Is(err, vfs.ErrFull); full != (n == 9) {
				f.t.Errorf("with %d segments left: got %v", 9-n, err)
			}
			f.wantRemoved(0, min(n, 8))
		}
	})
}

func TestLinkedSegmentsFreeNothing(t *testing.T) {
	withRemovals(t, func(f *removalFixture) {
		f.fs.linked = true
		f.deleteTopic()
		f.wantFree(ampleSpace)
		f.wantRemoved(0, 8)
	})
}

func TestRemovalsStopAtShutdownAndResume(t *testing.T) {
	withRemovals(t, func(f *removalFixture) {
		f.trim()
		f.wantRemoved(0, 1)
		stop(f.t, f.Store)
		f.Store = openStore(f.t, testOptions(f.fs, "/data"))
		f.wantRemoved(time.Minute, 1)
		f.wantFree(ampleSpace + 6*removalRate)
		f.remover.start()
		f.wantRemoved(time.Second/2, 2)
	})
}

func TestSegmentsGoAtOnceIfTheyCannotMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfs.NewCrash("/data")
		s := openStore(t, testOptions(c, "/data"))
		defer stop(t, s)
		l := fourSegments(t, s, orders)
		c.Fail(func(call string) error {
			if strings.HasPrefix(call, "mkdir ") {
				return vfs.ErrFull
			}
			return nil
		})
		_, err := l.DeleteRecords(t.Context(), 3)
		must(t, err)
		if got := filesWithSuffix(t, c, logSuffix); len(got) != 1 {
			t.Errorf("got the segments %v, want only the last", got)
		}
	})
}

func TestCrashAtEveryCallOfAPacedRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for call, crashed := 1, true; crashed; call++ {
			c := vfs.NewCrash("/data")
			s := openStore(t, testOptions(c, "/data"))
			l := fourSegments(t, s, orders)
			cut := len(c.Calls()) + call
			c.CutAt(cut, 0)
			l.deleteSegmentsBelow(3)
			s.work.Wait()
			crashed = len(c.Calls()) >= cut

			for _, fsys := range []vfs.FS{c.AfterKill(), c.AfterPowerCut(0), c.AfterPowerCut(1)} {
				s := openStore(t, testOptions(fsys, "/data"))
				s.remover.start()
				s.work.Wait()
				wantNothingToRemove(t, s)
				l := openLog(t, s, defaultConfig())
				if got := len(values(t, l, 3)); got != 1 || l.Offsets().End != 4 {
					t.Errorf("call %d: got %d records and %+v, want the record at offset 3", call, got, l.Offsets())
				}
				stop(t, s)
			}
		}
	})
}
