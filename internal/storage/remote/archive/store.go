package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"golang.org/x/sync/semaphore"

	"kaasd/internal/limit"
	"kaasd/internal/storage/compact"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/retry"
	"kaasd/internal/storage/vfs"
)

// indexGrace keeps the indexes that one read needs from evicting each other.
const indexGrace = time.Second

// Options configures a Store. None of the options can be reloaded.
type Options struct {
	Bucket object.Bucket
	FS     vfs.FS
	Dir    string // of the cache; must be empty or missing

	CacheBytes        int64         // disk space in Dir, a part of cluster.cache.bytes
	MemoryBytes       int64         // limit.Budgets.IndexCache
	RetentionInterval time.Duration // log.retention.check.interval.ms
	GarbageDelay      time.Duration // cluster.gc.delay
	DiscardCycle      time.Duration // between bursts of discarded objects, as when the WAL's floor advances
	NoTurns           bool          // tenants.turns excludes the disk: downloads start in order of arrival
}

// Store holds the cache and runs the background work of a broker's archived logs. It is
// safe for concurrent use.
type Store struct {
	o          Options
	log        *zap.Logger
	logLimiter limit.LogLimiter
	metrics    *metrics

	blocks    *cache[*blockFile]
	indexes   *cache[*index]
	files     atomic.Int64 // names the files in Dir
	cleaner   *compact.Cleaner
	discarded discardQueue
	delay     atomic.Int64 // time.Duration for which discarded objects are kept

	retentionDue, mergeDue *logQueue
	scanSlots, mergeSlots  *semaphore.Weighted

	mu       sync.Mutex
	logs     map[*Log]bool
	sequence int64 // of the last object; shared, so that a reopened log reuses no name
}

// New creates the cache directory and returns a Store without logs.
func New(o Options, log *zap.Logger, reg prometheus.Registerer) (*Store, error) {
	if err := o.FS.MkdirAll(o.Dir); err != nil {
		return nil, fmt.Errorf("create cache directory: %w", err)
	}
	s := &Store{
		o: o, log: log, logs: map[*Log]bool{}, retentionDue: newLogQueue(), mergeDue: newLogQueue(),
		scanSlots: semaphore.NewWeighted(maxScans), mergeSlots: semaphore.NewWeighted(maxMerges),
		blocks:  newCache[*blockFile](usage{o.CacheBytes, o.MemoryBytes * 3 / 4}, 0, o.NoTurns),
		indexes: newCache[*index](usage{memory: o.MemoryBytes / 4}, indexGrace, o.NoTurns),
	}
	s.SetGarbageDelay(o.GarbageDelay)
	s.metrics = newMetrics(s, reg)
	s.cleaner = compact.NewCleaner(s.cleanableLogs, log, reg)
	return s, nil
}

// Run applies retention, merges, compacts and deletes discarded objects until ctx is
// canceled. It then closes all logs.
func (s *Store) Run(ctx context.Context) {
	ctx = retry.Background(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { s.cleaner.Run(ctx) })
	wg.Go(func() { s.runRetention(ctx) })
	wg.Go(func() { s.runMerges(ctx) })
	wg.Go(func() { s.runDeletions(ctx) })
	<-ctx.Done()
	for _, l := range s.openLogs() {
		l.Close()
	}
	s.blocks.close()
	s.indexes.close()
	wg.Wait()
}

func (s *Store) openLogs() []*Log {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.logs))
}

// nextSequence returns a number above floor and above all earlier results.
func (s *Store) nextSequence(floor int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sequence = max(s.sequence, floor) + 1
	return s.sequence
}

// createFile creates a file in the cache directory.
func (s *Store) createFile() (string, vfs.File, error) {
	name := path.Join(s.o.Dir, strconv.FormatInt(s.files.Add(1), 10))
	file, err := s.o.FS.OpenWrite(name)
	if errors.Is(err, fs.ErrNotExist) && s.o.FS.MkdirAll(s.o.Dir) == nil { // the operator has removed the cache
		file, err = s.o.FS.OpenWrite(name)
	}
	return name, file, err
}

func (s *Store) countDamage(err error) {
	if IsDamage(err) {
		s.metrics.damaged.Inc()
	}
}
