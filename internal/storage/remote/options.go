package remote

import (
	"context"
	"errors"
	"fmt"
	"time"

	"kaasd/internal/kv"
	"kaasd/internal/limit"
	"kaasd/internal/object"
	"kaasd/internal/storage/vfs"
)

// Options configures a Store and cannot change after New. The comments name the
// corresponding broker settings.
type Options struct {
	KV     kv.Store
	Bucket object.Bucket
	FS     vfs.FS
	Dir    string // data.dir

	// SaveMetadata returns once the bucket holds the topics and configs of all
	// batches appended so far, and the deletions passed to Store.Delete. It is called for
	// each WAL object, and repeated if it fails.
	SaveMetadata func(context.Context) error

	WALInterval        time.Duration // cluster.wal.interval
	CheckpointInterval time.Duration // cluster.checkpoint.interval
	GCDelay            time.Duration // cluster.gc.delay
	RetentionInterval  time.Duration // log.retention.check.interval.ms
	ProducerExpiry     time.Duration // producer.id.expiration.ms

	CacheBytes int64         // cluster.cache.bytes: half for WAL blocks, half for segments
	Budgets    limit.Budgets // from limit.NewClusterBudgets
}

// DefaultOptions returns the defaults. The caller must set KV, Bucket and Dir, and a broker
// also SaveMetadata.
func DefaultOptions() Options {
	return Options{
		FS:                 vfs.OS(),
		SaveMetadata:       func(context.Context) error { return nil },
		WALInterval:        25 * time.Millisecond,
		CheckpointInterval: time.Minute,
		GCDelay:            10 * time.Minute,
		RetentionInterval:  5 * time.Minute,
		ProducerExpiry:     24 * time.Hour,
		CacheBytes:         10 << 30,
		Budgets:            limit.NewClusterBudgets(0),
	}
}

// Validate reports all invalid options.
func (o Options) Validate() error {
	var errs []error
	require := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	require(o.KV != nil && o.Bucket != nil && o.FS != nil, "a key-value store, a bucket and a file system are required")
	require(o.Dir != "", "data.dir: a directory is required")
	require(o.WALInterval >= 0, "cluster.wal.interval: %v is negative", o.WALInterval)
	require(o.CheckpointInterval > 0, "cluster.checkpoint.interval: %v is not positive", o.CheckpointInterval)
	require(o.GCDelay >= 0, "cluster.gc.delay: %v is negative", o.GCDelay)
	require(o.RetentionInterval > 0, "log.retention.check.interval.ms: %v is not positive", o.RetentionInterval)
	require(o.ProducerExpiry > 0, "producer.id.expiration.ms: %v is not positive", o.ProducerExpiry)
	require(o.CacheBytes > 0, "cluster.cache.bytes: %d is not positive", o.CacheBytes)
	require(o.Budgets.WAL > 0, "the memory budget of the WAL, %d, is not positive", o.Budgets.WAL)
	return errors.Join(errs...)
}

func (o *Options) spoolBytes() int64   { return o.CacheBytes / 2 }
func (o *Options) bufferBytes() int64  { return o.Budgets.WAL / 2 }
func (o *Options) indexEntries() int64 { return o.Budgets.WAL / 2 / entryBytes }
