package handlers

import (
	"context"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/partition"
	"kaasd/internal/storage"
)

// trackedStore counts the watches and record ranges that are open, and all reads.
type trackedStore struct {
	storage.Store
	opened, closed int
	reads          int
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

func (l trackedLog) Watch(w *storage.Waiter, from int64) func() {
	l.store.opened++
	stop := l.Log.Watch(w, from)
	return func() { l.store.closed++; stop() }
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
	runShare(t, func(t *testing.T, r *shareFixture) {
		store := &trackedStore{Store: r.store}
		r.Partitions = partition.Open(store, r.Metadata, nil, zap.NewNop(), prometheus.NewRegistry())
		a := r.join("a")
		a.add(r.topic("idle", 1).ID, 0)
		a.expectAfter(100*time.Second, "")
		time.AfterFunc(time.Second, func() { r.produce("a") })
		a.expectAfter(time.Second, "0-0x1")
		r.limit(0, 1)
		a.expectAfter(30*time.Second, "0-0x2")
		a.expectAfter(30*time.Second, "") // throttled

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		a.ctx, a.req.MinBytes, a.req.MaxWaitMs = ctx, 1000, 5000
		if _, err := a.try(kafka.KeyShareFetch, 2, &a.req); err == nil {
			t.Error("got a response after a disconnect")
		}
		if store.opened == 0 || store.closed != store.opened {
			t.Errorf("closed %d of %d watches and record ranges", store.closed, store.opened)
		}
	})
}
