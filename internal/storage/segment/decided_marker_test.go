package segment

import (
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

func TestDecidedMarkerShowsItsRecordsBeforeItsSync(t *testing.T) {
	for decided, wantStable := range map[bool]int64{false: 0, true: 1} {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		fs, o, config := vfs.NewCrash("/data"), DefaultOptions(), defaultConfig()
		o.FS, o.Dir, config.Flush = fs, "/data", storage.FlushAlways
		s, err := Open(o, zap.NewNop(), prometheus.NewRegistry())
		check(err)
		l, err := s.Open(kafka.TopicPartition{Topic: "t"}, kafka.TopicID{1}, config)
		check(err)
		b := record.NewBuilder(record.None).Producer(1, 0, 0).Transactional().Add(1, nil, nil).Batch()
		guard, err := l.TxnGuard(b)
		check(err)
		_, err = l.AppendWith(b, time.Now(), storage.AppendOptions{Guard: guard})
		check(err)
		check(l.Wait(t.Context(), 1))
		resumed := make(chan struct{})
		fs.Fail(func(call string) error {
			if strings.HasPrefix(call, "sync") {
				<-resumed
			}
			return nil
		})
		fetch := storage.NewWaiter(1)
		fetch.Committed = true
		var watching storage.Registration
		l.Watch(fetch, 1, &watching)
		_, err = l.AppendMarker(storage.Marker{ProducerID: 1, Commit: true, Before: 1, Decided: decided}, time.Now())
		check(err)
		if got, woke := l.Offsets(), len(fetch.C()) > 0; got.LastStable != wantStable || got.HighWatermark != 1 || woke != decided {
			t.Errorf("decided %t: got %+v and a woken fetch: %t; want the last stable offset %d", decided, got, woke, wantStable)
		}
		close(resumed)
		watching.Stop()
		stop(t, s)
	}
}
