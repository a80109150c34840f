package segment

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage/vfs"
)

const timesPath = "/data/orders-0/" + producerTimesFile

// newPlainModel has a log that is not compacted, and that neither rolls nor expires by itself.
func newPlainModel(t *testing.T) *model {
	m := newModel(t)
	m.config.Compact = false
	m.config.SegmentBytes = 1 << 30
	m.config.SegmentAge, m.config.RetentionAge = -1, -1
	m.log.Configure(m.config)
	return m
}

// writeOnce appends one record with a timestamp in 1970 for each producer in [from, to).
func (m *model) writeOnce(from, to int64) {
	for id := from; id < to; id++ {
		b := record.NewBuilder(record.None).Producer(id, 0, 0)
		b.Add(1, nil, []byte("x"))
		_, err := m.log.Append(b.Batch(), time.Now())
		must(m.t, err)
	}
}

// passAfter runs the periodic retention pass after d of virtual time.
func (m *model) passAfter(d time.Duration) {
	time.Sleep(d)
	m.store.retain(m.t.Context(), time.Now())
}

func (m *model) producerIDs() (ids []int64) {
	list, err := m.log.Producers()
	must(m.t, err)
	for _, p := range list {
		ids = append(ids, p.ID)
	}
	return ids
}

func (m *model) wantProducerIDs(when string, want ...int64) {
	m.t.Helper()
	if got := m.producerIDs(); !slices.Equal(got, want) {
		m.t.Fatalf("producers %s: got %v, want %v", when, got, want)
	}
}

func TestProducerExpiryContinuesAcrossRestarts(t *testing.T) {
	for name, end := range map[string]func(*model){
		"stop":          func(m *model) { stop(m.t, m.store) },
		"roll and stop": func(m *model) { m.roll(); stop(m.t, m.store) },
		"kill":          func(m *model) { m.passAfter(0) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newPlainModel(t)
				m.writeOnce(0, 1)
				m.passAfter(10 * time.Hour)
				for id := int64(1); id < 6; id++ {
					m.writeOnce(id, id+1)
					end(m)
					m.start(m.fs.AfterKill())
					m.passAfter(10 * time.Hour) // after a stop, the log is not loaded yet
					m.wantProducerIDs(fmt.Sprint("after restart ", id), id-1, id)
				}
				m.passAfter(24 * time.Hour)
				end(m)
				m.start(m.fs.AfterKill())
				m.wantProducerIDs("before the first pass")
			})
		})
	}
}

func TestProducerWithoutSavedTimeCountsFromLoading(t *testing.T) {
	for name, change := range map[string]func(m *model, old []byte) error{
		"upgrade":  func(m *model, _ []byte) error { return m.fs.Remove(timesPath) },
		"rollback": func(m *model, old []byte) error { return vfs.WriteFile(m.fs, timesPath, old) },
		"corrupt": func(m *model, old []byte) error {
			old[12]++ // the end offset
			return vfs.WriteFile(m.fs, timesPath, old)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newPlainModel(t)
				m.writeOnce(1, 2)
				m.passAfter(25 * time.Hour)
				old, err := vfs.ReadFile(m.fs, timesPath, 1<<10)
				must(t, err)
				m.writeOnce(1, 3)
				stop(t, m.store)
				must(t, change(m, old))

				m.start(m.fs)
				m.wantProducerIDs("at first", 1, 2)
				m.passAfter(23 * time.Hour)
				m.start(m.fs.AfterKill())
				m.wantProducerIDs("after 23 h", 1, 2)
				m.passAfter(2 * time.Hour)
				m.wantProducerIDs("after 25 h")
			})
		})
	}
}

func TestProducerAtReusedOffsetDoesNotExpire(t *testing.T) {
	m := newPlainModel(t)
	m.writeOnce(1, 2)
	must(t, m.log.Sync(t.Context()))
	m.store.work.Wait()
	survived := m.fs.AfterKill()
	m.writeOnce(2, 5) // a power failure takes these, but not the file that lists them
	m.passAfter(0)
	times, err := vfs.ReadFile(m.fs, timesPath, 1<<10)
	must(t, err)
	must(t, vfs.WriteFile(survived, timesPath, times))

	m.start(survived)
	m.writeOnce(9, 10)
	m.start(m.fs.AfterKill())
	m.wantProducerIDs("after a kill", 1, 9)
}

func TestDeletedLogLeavesProducerFilesOfItsSuccessor(t *testing.T) {
	m := manySnapshots(t)
	must(t, m.store.checkpoint())
	deleted := m.log
	must(t, m.store.Delete(deleted.tp, deleted.id))
	m.log = openLog(t, m.store, m.config)
	m.writeOnce(0, manyProducers)
	m.rollSmallSegments()
	before := len(m.fs.Calls())
	deleted.saveProducerTimes()
	must(t, deleted.thinSnapshots())
	if calls := m.fs.Calls()[before:]; len(calls) > 0 {
		t.Errorf("the deleted log made the calls %q, want none", calls)
	}
}
