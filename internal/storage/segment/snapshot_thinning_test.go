package segment

import (
	"slices"
	"testing"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

const manyProducers = 100 // their snapshot exceeds smallSnapshotBytes

// manySnapshots has a large snapshot at each offset from 100 to 105.
func manySnapshots(t *testing.T) *model {
	m := newPlainModel(t)
	m.writeOnce(0, manyProducers)
	m.rollSmallSegments()
	return m
}

func (m *model) rollSmallSegments() { m.rollSegments(1, 1, 1, 1, 1, 1) }

// rollSegments adds a synced segment with one record for each size.
func (m *model) rollSegments(sizes ...int) {
	for _, size := range sizes {
		m.roll()
		b := record.NewBuilder(record.None)
		b.Add(1, nil, make([]byte, size))
		appendBatch(m.t, m.log, b.Batch())
	}
	must(m.t, m.log.Sync(m.t.Context()))
	m.store.work.Wait()
}

func (m *model) wantSnapshots(want ...int64) {
	m.t.Helper()
	var got []int64
	for _, name := range filesWithSuffix(m.t, m.fs, snapshotSuffix) {
		offset, _ := parseBase(name, snapshotSuffix)
		got = append(got, offset)
	}
	if !slices.Equal(got, want) {
		m.t.Fatalf("got snapshots at %v, want %v", got, want)
	}
}

func TestOnlyNeededOrCheapSnapshotsStay(t *testing.T) {
	m := manySnapshots(t)
	m.log.deleteSegmentsBelow(101)
	m.store.tryCheckpoint()
	m.wantSnapshots(101, 105)

	m.rollSegments(100_000, 100_000, 1, 1, 1)
	m.store.thinSnapshots() // the checkpoint is still at 106
	m.wantSnapshots(101, 106, 107, 108, 109, 110)
	must(t, m.fs.Remove(m.log.snapshotPath(110))) // as if skipped on a slow disk
	m.store.tryCheckpoint()
	m.wantSnapshots(101, 108, 109)

	m.log.deleteSegmentsBelow(104)
	must(t, m.fs.Remove("/data/"+checkpointFile))
	m.start(m.fs.AfterKill())
	if got := len(m.producerIDs()); got != manyProducers {
		t.Errorf("got %d producers without a checkpoint, want %d", got, manyProducers)
	}
}

func TestRebuiltSnapshotOmitsExpiredProducers(t *testing.T) {
	m := manySnapshots(t)
	m.store.tryCheckpoint()
	m.log.retain(t.Context(), time.Now().Add(25*time.Hour))
	m.log.deleteSegmentsBelow(103)
	if size, err := m.fs.Stat(m.log.snapshotPath(103)); err != nil || size > 20 {
		t.Errorf("got a snapshot of %d bytes, %v; want one without producers", size, err)
	}
}

func TestProducersSurviveCrashAtEveryCallOfThinning(t *testing.T) {
	soak.NeverRaced(t)
	for call, finished := 1, false; !finished; call++ {
		m := manySnapshots(t)
		want := m.producerIDs()
		crashed, before := m.fs, len(m.fs.Calls())
		crashed.CutAt(before+call, 10)
		m.store.tryCheckpoint()
		m.log.saveProducerTimes()
		m.log.deleteSegmentsBelow(102)
		finished = len(crashed.Calls()) < before+call
		for _, fs := range []*vfs.Crash{crashed.AfterKill(), crashed.AfterPowerCut(0), crashed.AfterPowerCut(uint64(call))} {
			m.start(fs)
			if got := m.producerIDs(); !slices.Equal(got, want) {
				t.Fatalf("got %d producers after %q, want %d", len(got), crashed.Calls()[before:], len(want))
			}
		}
	}
}
