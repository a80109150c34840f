package remote

import (
	"context"
	"errors"
	"testing"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/storagetest"
)

// soleOwner is a store that is assigned every log that it opens.
type soleOwner struct {
	*node
	handOver bool // release the logs at shutdown
}

func (s soleOwner) Open(tp kafka.TopicPartition, id kafka.TopicID, c storage.Config) (storage.Log, error) {
	for _, p := range s.Partitions() {
		if p.TopicPartition == tp && p.ID != id { // a controller assigns only the current topic of a name
			return nil, kafka.Errorf(kafka.KafkaStorageError, "stale topic ID")
		}
	}
	if _, err := s.Acquire(s.c.Context(), s.c.assign(storage.Partition{TopicPartition: tp, ID: id})); err != nil {
		return nil, err
	}
	return s.Store.Open(tp, id, c)
}

func (s soleOwner) Run(ctx context.Context) (err error) {
	defer s.expire()
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	done := make(chan error)
	go func() { done <- s.Store.Run(running) }()
	<-ctx.Done()
	for _, p := range s.Partitions() {
		if s.handOver {
			err = errors.Join(err, s.Release(context.WithoutCancel(ctx), p))
		}
	}
	stop()
	return errors.Join(err, <-done)
}

func TestContract(t *testing.T) {
	for name, v := range map[string]struct {
		handOver bool
		fastRate int64
	}{"failover": {}, "handover": {handOver: true}, "fast commits": {fastRate: MaxFastRate}} {
		t.Run(name, func(t *testing.T) {
			storagetest.Run(t, func(t *testing.T) func() storage.Store {
				c := newCluster(t)
				c.options.WALInterval = 0
				c.useFastCommits(v.fastRate)
				return func() storage.Store { return soleOwner{c.open(), v.handOver} }
			})
		})
	}
}
