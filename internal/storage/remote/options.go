package remote

import (
	"context"
	"time"

	"kaasd/internal/limit"
	"kaasd/internal/storage"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/vfs"
)

// LazyCheckpoints is the Options.CheckpointInterval of an unset setting. It is a minute,
// after which small tails wait longer (see Log.mayWait).
const LazyCheckpoints time.Duration = 0

// Options configures a Store and cannot change after New. The comments name the
// corresponding broker settings.
type Options struct {
	KV     kv.Store
	Bucket object.Bucket
	FS     vfs.FS
	Dir    string // data.dir

	// SaveMetadata returns once the bucket holds the topics and configs of all
	// batches appended so far, and the deletions passed to Store.Delete. It is called for
	// each WAL object, and repeated if it fails. It may be nil.
	SaveMetadata func(context.Context) error

	WALInterval        time.Duration // cluster.wal.interval; may be AutoWALInterval
	CheckpointInterval time.Duration // cluster.checkpoint.interval; may be LazyCheckpoints
	GCDelay            time.Duration // cluster.gc.delay
	NoTurns            bool          // tenants.turns excludes the disk
	Fast               FastCommits
	storage.Expiry

	CacheBytes int64         // cluster.cache.bytes: half for WAL blocks, half for segments
	Budgets    limit.Budgets // from limit.NewClusterBudgets
}

// DefaultOptions returns the defaults. The caller must set KV, Bucket and Dir, and a broker
// also SaveMetadata.
func DefaultOptions() Options {
	return Options{
		FS:                 vfs.OS(),
		WALInterval:        defaultWALInterval,
		CheckpointInterval: LazyCheckpoints,
		GCDelay:            10 * time.Minute,
		Expiry:             storage.DefaultExpiry(),
		CacheBytes:         10 << 30,
		Budgets:            limit.NewClusterBudgets(0),
	}
}

// BaseCheckpointInterval resolves CheckpointInterval, without the wait of small tails.
func (o *Options) BaseCheckpointInterval() time.Duration {
	if o.CheckpointInterval == LazyCheckpoints {
		return time.Minute
	}
	return o.CheckpointInterval
}

func (o *Options) spoolBytes() int64   { return o.CacheBytes / 2 }
func (o *Options) bufferBytes() int64  { return o.Budgets.WAL / 2 }
func (o *Options) indexEntries() int64 { return o.Budgets.WAL / 2 / entryBytes }
