package fetch_test

import (
	"context"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/partition"
	"kaasd/internal/storage"
)

// trackedStore counts the record ranges that are open, and all reads and watches.
type trackedStore struct {
	storage.Store
	opened, closed int
	reads          int
	watches        []*storage.Registration
}

type trackedLog struct {
	storage.Log
	store *trackedStore
}

type trackedRecords struct {
	storage.Records
	store *trackedStore
}

func (s *trackedStore) Open(tp kafka.TopicPartition, id kafka.TopicID, c storage.Config) (storage.Log, error) {
	log, err := s.Store.Open(tp, id, c)
	return trackedLog{log, s}, err
}

// watching returns the number of watches that were not stopped.
func (s *trackedStore) watching() (n int) {
	for _, r := range s.watches {
		if r.InUse() {
			n++
		}
	}
	return n
}

func (l trackedLog) Watch(w *storage.Waiter, from int64, r *storage.Registration) {
	l.store.watches = append(l.store.watches, r)
	l.Log.Watch(w, from, r)
}

func (l trackedLog) Read(ctx context.Context, r storage.Read) (storage.Slice, error) {
	l.store.reads++
	slice, err := l.Log.Read(ctx, r)
	if slice.Records != nil {
		l.store.opened++
		slice.Records = trackedRecords{slice.Records, l.store}
	}
	return slice, err
}

func (r trackedRecords) Narrow(skip, size int) storage.Records {
	return trackedRecords{r.Records.Narrow(skip, size), r.store}
}

func (r trackedRecords) Release() {
	r.store.closed++
	r.Records.Release()
}

// However a fetch ends, it leaves all wait lists and releases its records (KAFKA-19389).
func TestShareFetchLeavesNothingBehind(t *testing.T) {
	runShare(t, func(t *testing.T, r *ShareFixture) {
		store := &trackedStore{Store: r.Store}
		r.Partitions = partition.Open(store, r.Metadata, nil, zap.NewNop(), prometheus.NewRegistry())
		a := r.Join("a")
		a.Add(r.Topic("idle", 1).ID, 0)
		a.ExpectAfter(100*time.Second, "")
		time.AfterFunc(time.Second, func() { r.Produce("a") })
		a.ExpectAfter(time.Second, "0-0x1")
		r.Limit(0, 1)
		a.ExpectAfter(30*time.Second, "0-0x2")
		a.ExpectAfter(30*time.Second, "") // throttled

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		a.Ctx, a.Req.MinBytes, a.Req.MaxWaitMs = ctx, 1000, 5000
		if _, err := a.Try(kafka.KeyShareFetch, 2, &a.Req); err == nil {
			t.Error("got a response after a disconnect")
		}
		if store.opened == 0 || store.closed != store.opened {
			t.Errorf("closed %d of %d record ranges", store.closed, store.opened)
		}
		if len(store.watches) == 0 || store.watching() > 0 {
			t.Errorf("%d of %d watches were not stopped", store.watching(), len(store.watches))
		}
	})
}
