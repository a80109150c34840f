package garbage

import (
	"testing"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/remote/archive"
	"kaasd/internal/storage/remote/wal"
)

func TestScanKeepsTheOwnersUnpublishedSegment(t *testing.T) {
	withWorld(t, func(w *world) {
		id := w.addTopic(1)
		w.apply(w.upload(id, "controller", 5))
		w.put(archive.TopicPrefix(id.Topic) + "0/5-3-controller.segment") // the next checkpoint of the same epoch
		want := w.contents()
		w.collect(untilScanned, nil)
		w.expect("after the scan", want)
	})
}

// Brokers may still be reading them, and only the sweep waits for Options.Delay.
func TestScanLeavesDeletedTopicsAndDeadWALsToTheSweep(t *testing.T) {
	withWorld(t, func(w *world) {
		deleted := wal.LogID{Topic: kafka.TopicID{9}}
		w.upload(deleted, "gone", 1)
		w.apply(w.upload(deleted, "gone", 2))
		w.addWAL("released")
		time.Sleep(scanInterval)
		want := w.contents()
		w.collect(maxInterval+time.Second, nil)
		w.expect("after a scan within the delay", want)
	})
}

// Without its keys, the objects of a topic would stay until the next scan.
func TestSweepKeepsKeysUntilTheirObjectsAreDeleted(t *testing.T) {
	atEachCall(t, func(w *world, at int64) int64 {
		want := w.contents()
		w.addUnused(2)
		w.apply(kv.Put(lastScanKey, wal.EncodeNumber(time.Now().Add(scanInterval/2).UnixMilli()))) // no scan is due
		calls := w.collect(delay*3/2, func(call int64) fault.Outcome {
			if call == at {
				return fault.Fail
			}
			return fault.Pass
		})
		w.collect(delay*3/2, nil)
		w.expect("after the second sweep", want)
		return calls
	})
}
