package remote

import (
	"cmp"
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/storage"
	"kaasd/internal/storage/compact"
	"kaasd/internal/storage/producer"
	"kaasd/internal/storage/remote/archive"
	"kaasd/internal/storage/remote/wal"
)

var (
	errNotOwner = kafka.Errorf(kafka.NotLeaderOrFollower, "this broker does not lead the partition")
	errNoLease  = kafka.Errorf(kafka.NotLeaderOrFollower, "this broker cannot confirm that it still leads the partition")
	errDeleted  = kafka.Errorf(kafka.UnknownTopicOrPartition, "the partition was deleted")
)

// Store implements storage.Store for the logs that one broker of a cluster owns. It
// outlives the broker's incarnations: Begin and End enclose each of them.
type Store struct {
	o         Options
	log       *zap.Logger
	logLimit  limit.LogLimiter
	metrics   *metrics
	lock      io.Closer
	archive   *archive.Store
	producers *producer.Limiter
	session   atomic.Pointer[session] // the latest, which may have ended; never nil

	diskFailure    atomic.Pointer[error]
	producerExpiry atomic.Int64 // time.Duration
}

var _ storage.Store = (*Store)(nil)

// New locks the data directory and empties its cache. It rejects, without changing it,
// a directory with any other content. It does not contact etcd or the bucket.
func New(o Options, log *zap.Logger, reg prometheus.Registerer) (*Store, error) {
	if o.SaveMetadata == nil {
		o.SaveMetadata = func(context.Context) error { return nil }
	}
	lock, err := claimDir(o.FS, o.Dir)
	if err != nil {
		return nil, err
	}
	if err := o.fitCache(log); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	s := &Store{o: o, log: log, lock: lock, producers: producer.NewLimiter(o.Budgets.Producers)}
	s.archive, err = archive.New(archive.Options{
		Bucket: o.Bucket, FS: o.FS, Dir: path.Join(o.Dir, cacheDir, "segments"),
		CacheBytes: o.CacheBytes - o.spoolBytes(), MemoryBytes: o.Budgets.IndexCache,
		RetentionInterval: o.RetentionInterval, GarbageDelay: o.GCDelay, NoTurns: o.NoTurns,
		DiscardCycle: min(o.BaseCheckpointInterval(), time.Minute),
	}, log, reg)
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	s.ConfigureExpiry(o.ProducerExpiry, o.GCDelay)
	s.session.Store(newSession(s, Session{}))
	s.End()
	s.metrics = newMetrics(reg, s.session.Load)
	return s, nil
}

// Run implements storage.Store. It ends the session without releasing any log.
func (s *Store) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	wg.Go(func() { s.archive.Run(ctx) })
	<-ctx.Done()
	s.End()
	wg.Wait()
	return s.lock.Close()
}

// Open implements storage.Store, but creates nothing. It fails with
// NotLeaderOrFollower unless the log has been acquired.
func (s *Store) Open(tp kafka.TopicPartition, id kafka.TopicID, c storage.Config) (storage.Log, error) {
	l, ok := s.Lookup(tp, id)
	if !ok {
		return nil, errNotOwner
	}
	l.Configure(c)
	return l, nil
}

// Lookup implements storage.Store. It finds only acquired logs.
func (s *Store) Lookup(tp kafka.TopicPartition, id kafka.TopicID) (storage.Log, bool) {
	if l := s.session.Load().find(wal.LogID{Topic: id, Partition: tp.Partition}); l != nil {
		return l, true
	}
	return nil, false
}

// Delete implements storage.Store. It gives up the log's tail, so the topic must be
// deleted in the whole cluster. The controller removes the keys and objects.
func (s *Store) Delete(tp kafka.TopicPartition, id kafka.TopicID) error {
	s.session.Load().delete(wal.LogID{Topic: id, Partition: tp.Partition})
	return nil
}

// Partitions implements storage.Store. It lists the acquired logs.
func (s *Store) Partitions() []storage.Partition { return partitionsOf(s.session.Load().all()) }

// Unstable implements storage.Store.
func (s *Store) Unstable() []storage.Partition {
	return partitionsOf(slices.DeleteFunc(s.session.Load().all(), (*Log).stable))
}

func partitionsOf(logs []*Log) (list []storage.Partition) {
	for _, l := range logs {
		list = append(list, l.partition)
	}
	slices.SortFunc(list, func(a, b storage.Partition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return list
}

// WaitForCapacity blocks while uploads or checkpoints are too far behind. Appends never
// block, so call it before each Produce request. It fails only if ctx ends.
func (s *Store) WaitForCapacity(ctx context.Context) error {
	return s.session.Load().writer.waitForCapacity(ctx)
}

// UploadStalledFor returns how long the oldest unfinished WAL upload has been running.
func (s *Store) UploadStalledFor() time.Duration { return s.session.Load().writer.stats().stalled }

// ConfigureExpiry replaces Options.ProducerExpiry and Options.GCDelay.
func (s *Store) ConfigureExpiry(producers, garbage time.Duration) {
	s.producerExpiry.Store(int64(producers))
	s.archive.SetGarbageDelay(garbage)
}

// ConfigureCleaner enables or reconfigures compaction.
func (s *Store) ConfigureCleaner(o compact.Options) { s.archive.ConfigureCleaner(o) }

// Disk returns the total and free bytes of the data directory's file system.
func (s *Store) Disk() (total, free int64, err error) {
	if total, err = s.o.FS.Total(s.o.Dir); err != nil {
		return 0, 0, err
	}
	free, err = s.o.FS.Free(s.o.Dir)
	return total, free, err
}
