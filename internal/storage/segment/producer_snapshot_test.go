package segment

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

// expiringModel has three synced segments. Producer 1 has an open transaction in the
// first, and producer 3 a committed one in the second.
func expiringModel(t *testing.T, flush storage.Flush) (*model, []storage.Producer) {
	m := newModel(t)
	m.config.Flush, m.config.Compact, m.config.RetentionAge = flush, false, time.Hour
	m.log.Configure(m.config)
	m.send(1, "a")
	m.roll()
	m.send(3, "b")
	m.end(3, true)
	m.roll()
	m.send(-1, "c")
	syncFiles(t, m.log)
	m.store.work.Wait()
	producers, err := m.log.Producers()
	must(t, err)
	return m, producers
}

func (m *model) expireAll() { m.log.retain(m.t.Context(), m.now.Add(2*time.Hour)) }

func (m *model) wantProducers(when string, want []storage.Producer) {
	m.t.Helper()
	got, err := m.log.Producers()
	must(m.t, err)
	if diff := cmp.Diff(want, got); diff != "" {
		m.t.Fatalf("producers %s (-want +got):\n%s", when, diff)
	}
	if len(m.store.Unstable()) != 1 {
		m.t.Fatalf("the open transaction is not listed %s", when)
	}
}

func (m *model) removeSnapshots() {
	for _, name := range filesWithSuffix(m.t, m.fs, snapshotSuffix) {
		must(m.t, m.fs.Remove("/data/orders-0/"+name))
	}
}

// fillDisk rejects new files until a segment has been removed.
func (m *model) fillDisk() {
	full := true
	m.fs.Fail(func(call string) error {
		full = full && !(strings.HasPrefix(call, "remove") && strings.HasSuffix(call, logSuffix))
		if full && strings.HasPrefix(call, "write") {
			return vfs.ErrFull
		}
		return nil
	})
}

func TestProducersSurviveCrashAtEveryCallOfRetention(t *testing.T) {
	soak.NeverRaced(t)
	histories := map[string]func(*model){
		"stale checkpoint": func(*model) {},
		"fresh checkpoint": func(m *model) { must(m.t, m.store.checkpoint()) },
		"skipped snapshots": func(m *model) {
			m.roll()
			m.log.pending[0].snapshot = nil
			m.removeSnapshots()
		},
		"corrupt snapshot": func(m *model) {
			m.roll()
			syncFiles(m.t, m.log)
			must(m.t, vfs.WriteFile(m.fs, m.log.snapshotPath(4), []byte("garbage")))
		},
	}
	for mode, flush := range flushModes {
		for name, prepare := range histories {
			t.Run(mode+"/"+name, func(t *testing.T) {
				t.Parallel()
				for call, finished := 1, false; !finished; call++ {
					m, want := expiringModel(t, flush)
					prepare(m)
					crashed, before := m.fs, len(m.fs.Calls())
					crashed.CutAt(before+call, 10)
					m.expireAll()
					if finished = len(crashed.Calls()) < before+call; finished {
						wantStart(t, m.log, 4)
					}
					for i, fs := range []*vfs.Crash{crashed.AfterKill(), crashed.AfterPowerCut(0), crashed.AfterPowerCut(uint64(call))} {
						when := fmt.Sprintf("after crash %d at %q", i, crashed.Calls()[before:])
						m.start(fs)
						m.wantProducers(when, want)
						m.expireAll()
						stop(t, m.store)
						m.start(m.fs)
						m.wantProducers(when+" and a restart", want)
						if got := filesWithSuffix(t, m.fs, snapshotSuffix); len(got) != 1 {
							t.Fatalf("snapshots %s = %v, want only that of the first segment", when, got)
						}
					}
				}
			})
		}
	}
}

// A snapshot must not describe batches that a power failure can still take.
func TestSegmentIsSyncedBeforeItsSnapshot(t *testing.T) {
	m, _ := expiringModel(t, storage.FlushOS)
	m.send(1, "d")
	before := len(m.fs.Calls())
	m.expireAll()
	calls := strings.Join(m.fs.Calls()[before:], "\n")
	synced := strings.Index(calls, "sync orders-0/"+baseName(3)+logSuffix)
	if written := strings.Index(calls, baseName(5)+snapshotSuffix); synced < 0 || written < synced {
		t.Errorf("want the last segment synced before its snapshot is written, got:\n%s", calls)
	}
}

func TestRetentionOnFullDiskKeepsProducers(t *testing.T) {
	m, want := expiringModel(t, storage.FlushInterval)
	m.fillDisk()
	m.expireAll()
	m.start(m.fs.AfterPowerCut(0))
	if got := filesWithSuffix(t, m.fs, logSuffix); len(got) != 1 {
		t.Fatalf("segments = %v, want only the new one", got)
	}
	m.wantProducers("after a power failure", want)
}

// Compacted batches cannot rebuild the producers or the leader epochs, so recovery must not
// depend on them, even if the last checkpoint is older than the pass.
func TestProducersAndEpochsSurviveCrashAfterCompaction(t *testing.T) {
	for name, prepare := range map[string]func(*model){
		"stale checkpoint": func(*model) {},
		"skipped snapshot": func(m *model) { must(t, m.fs.Remove(m.log.snapshotPath(m.log.last().base))) },
	} {
		t.Run(name, func(t *testing.T) {
			m := newModel(t)
			m.send(3, "z")
			m.end(3, true)
			m.roll()
			m.send(-1, "y")
			_, err := m.log.DeleteRecords(t.Context(), m.log.last().base)
			must(t, err)
			stop(t, m.store)
			m.start(m.fs)
			m.send(-1, "a") // the first batch of a new epoch, which compaction removes
			m.send(-1, "a")
			m.roll()
			must(t, m.log.Sync(t.Context()))
			m.store.work.Wait()
			prepare(m)
			producers, _ := m.log.Producers()
			epochs, _ := m.log.Epochs()
			if !m.clean(0) || len(producers) != 1 || len(epochs) != 2 {
				t.Fatalf("setup failed: producers %v, epochs %v", producers, epochs)
			}

			m.start(m.fs.AfterKill())
			gotProducers, _ := m.log.Producers()
			if diff := cmp.Diff(producers, gotProducers); diff != "" {
				t.Errorf("producers (-want +got):\n%s", diff)
			}
			gotEpochs, _ := m.log.Epochs()
			if diff := cmp.Diff(epochs, gotEpochs[:2]); diff != "" {
				t.Errorf("epochs (-want +got):\n%s", diff)
			}
		})
	}
}
