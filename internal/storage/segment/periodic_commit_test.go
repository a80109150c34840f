package segment

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

// commitDirty makes all logs durable, as the passing of one interval does.
func (s *Store) commitDirty() {
	f := newPeriodicCommitter(s)
	f.phases = 1
	f.commitPhase(0)
}

// syncAll syncs the files of all logs, as the passing of one checkpoint interval does.
func (s *Store) syncAll() {
	s.commitDirty()
	s.releaseWAL()
}

// Sixteen logs get a batch every 1/40 of the interval. Their syncs must be spread over the
// interval, and no batch may wait for longer than one.
func TestSyncsAreSpreadOverTheInterval(t *testing.T) {
	for interval, wantAtOnce := range map[time.Duration]int{time.Second: 2, 200 * time.Millisecond: 4, 40 * time.Millisecond: 16} {
		synctest.Test(t, func(t *testing.T) {
			const steps = 40
			o := testOptions(vfs.Memory(), "/data")
			o.FlushInterval = interval
			s := openStore(t, o)
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan error)
			go func() { done <- s.Run(ctx) }()
			logs := make([]*Log, 16)
			for i := range logs {
				l, err := s.Open(kafka.TopicPartition{Topic: fmt.Sprint("t", i), Partition: 0}, kafka.TopicID{byte(i + 1)}, defaultConfig())
				if err != nil {
					t.Fatal(err)
				}
				logs[i] = l.(*Log)
			}
			var atOnce []int
			for step := range int64(3 * steps) {
				for _, l := range logs {
					appendBatch(t, l, batch(1, 0, "a"))
				}
				time.Sleep(interval / steps)
				synctest.Wait()
				synced := 0
				for _, l := range logs {
					unsynced := l.end.Load() - l.commit.durableEnd.Load()
					if unsynced >= steps {
						t.Errorf("interval %v, step %d: %v has %d unsynced batches, want under %d", interval, step, l.tp, unsynced, steps)
					}
					if unsynced == 0 {
						synced++
					}
				}
				atOnce = append(atOnce, synced)
			}
			if got := slices.Max(atOnce); got != wantAtOnce {
				t.Errorf("interval %v: got %d syncs at once, want %d", interval, got, wantAtOnce)
			}
			cancel()
			if err := <-done; err != nil {
				t.Error(err)
			}
		})
	}
}
