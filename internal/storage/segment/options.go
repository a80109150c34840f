package segment

import (
	"cmp"
	"math"
	"time"

	"kaasd/internal/limit"
	"kaasd/internal/storage"
	"kaasd/internal/storage/segment/wal"
	"kaasd/internal/storage/vfs"
)

// Options configures a Store and cannot change after Open. The comments name the
// corresponding broker settings.
type Options struct {
	FS       vfs.FS
	Dir      string // data.dir
	InMemory bool   // data.dir=:memory:; there is no WAL, and log messages give other advice

	NodeID    int32  // node.id; must match the directory's
	ClusterID string // cluster.id; if empty, the stored or a random ID is used
	BootID    string // see vfs.BootID; empty if unknown

	// TimedEpochs makes leader epochs follow the clock, which a directory that clients use
	// needs. Otherwise they only count startups.
	TimedEpochs bool

	FlushAlways        bool          // log.flush=always; see Store.MayHaveLostWrites
	FlushInterval      time.Duration // log.flush.interval.ms
	FlushThreads       int           // log.flush.threads: maximum concurrent fsyncs
	WALBytes           int64         // the WAL's largest size; a small volume or MaxUnwrittenBytes lowers it
	DiskReserve        int64         // log.disk.reserve, in bytes
	CheckpointInterval time.Duration // time between checkpoints
	storage.Expiry
	MaxOpenSegments       int // idle segment files are closed above this count
	OpenSegmentsHardLimit int // at this count, appends sync and close a file before opening one; 0 disables
	ColdThreads           int // maximum concurrent reads of old segments

	NoTurns           bool  // tenants.turns excludes the disk: nothing is written early, and no producer waits
	MaxUnwrittenBytes int64 // what producers may have in the page cache together; see MaxUnwritten

	// Memory budgets in bytes, from limit.Budgets.
	IndexCacheBytes int64
	ProducerBytes   int64
	ReadBufferBytes int64

	// StrictTopics lists the topics that will be opened with Config.Strict. Their
	// recovery is deferred until then.
	StrictTopics []string

	// Topics returns the topics and internal logs that exist, and those whose deletion the metadata still
	// has. Open calls it before it changes any partition's directory, and it may open the StrictTopics.
	// If it is nil, every directory that is named like a partition is taken for one.
	Topics func(*Store) ([]Topic, error)

	// Recovering, if set, receives progress during recovery from an unclean shutdown. It
	// may be called concurrently.
	Recovering func(Recovery)
}

// Recovery is the progress of log recovery.
type Recovery struct {
	Done, Total int    // partitions
	Reading     string // the partition whose recovery started last
}

// DefaultOptions returns the defaults, which match Kafka's where it has the setting. The
// caller must set Dir.
func DefaultOptions() Options {
	budgets := limit.NewBudgets(0)
	return Options{
		FS:                    vfs.OS(),
		BootID:                vfs.BootID(),
		NodeID:                1,
		FlushInterval:         time.Second,
		FlushThreads:          16,
		WALBytes:              wal.MaxBytes,
		DiskReserve:           256 << 20,
		CheckpointInterval:    time.Minute,
		Expiry:                storage.DefaultExpiry(),
		MaxOpenSegments:       maxOpenSegments(vfs.Descriptors()),
		OpenSegmentsHardLimit: int(min(vfs.Descriptors()/2, math.MaxInt32)),
		IndexCacheBytes:       budgets.IndexCache,
		ProducerBytes:         budgets.Producers,
		ReadBufferBytes:       budgets.ReadBuffers,
		MaxUnwrittenBytes:     MaxUnwritten(0),
		ColdThreads:           32,
		StrictTopics:          []string{"__kaasd_metadata"},
	}
}

// MaxUnwritten derives Options.MaxUnwrittenBytes from memory.limit (0 if unknown). From about a tenth
// of a container's memory on, Linux writes dirty pages itself, and fills the disk's queue with them.
func MaxUnwritten(memoryLimit int64) int64 { return cmp.Or(memoryLimit/12, 1<<30) }

// maxOpenSegments derives the file cache size from the descriptor limit (0 if unknown).
// It takes the 3/16 that accepted and rejected connections leave.
func maxOpenSegments(descriptors uint64) int {
	const lower, upper = 16, 4096
	if descriptors == 0 {
		return upper
	}
	return int(min(max(descriptors/16*3, lower), upper))
}
