package segment

import (
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/fatal"
	"kaasd/internal/kafka"
	"kaasd/internal/limit/turns/backlog"
	"kaasd/internal/storage"
	"kaasd/internal/storage/compact"
	"kaasd/internal/storage/producer"
	"kaasd/internal/storage/segment/wal"
	"kaasd/internal/storage/vfs"
)

// Log implements storage.Log. It loads its files on first use, so an idle partition
// costs only this struct.
type Log struct {
	store  *Store
	tp     kafka.TopicPartition
	serial uint32 // decides its phase; see periodicCommitter
	cfg    atomic.Pointer[storage.Config]

	// offsetsKnown means that start, end and hw are valid. The checkpoint can supply
	// them before the log is loaded.
	offsetsKnown    atomic.Bool
	serving         atomic.Bool // loaded, with offsets published
	start, end, hw  atomic.Int64
	rewrites        atomic.Uint64
	firstUnstable   atomic.Int64                   // see producer.State.Advance
	appendingSince  atomic.Int64                   // Unix ns; 0 unless an append holds mu
	checkpointedTo  atomic.Int64                   // the recovery point in the last checkpoint of this process
	checkedEnd      atomic.Int64                   // the end offset at the load, or at the last findVanished
	abortRange      atomic.Pointer[producer.Range] // see producer.State.Aborts; nil until loaded
	segs            atomic.Pointer[[]*segment]     // copy-on-write; nil until loaded
	epochs          atomic.Pointer[storage.Epochs] // copy-on-write; nil until loaded
	positions       *positionCache                 // set before segs
	failed          atomic.Pointer[failure]        // non-nil once the log is offline
	loadFailed      atomic.Pointer[failure]        // non-nil if the last attempt to load it has failed
	deleted         atomic.Bool                    // set with syncMu and mu
	dirty           atomic.Bool                    // in Store.dirty
	inPhase         atomic.Bool                    // the periodic commit has taken it, and has not synced it yet
	writingCopied   atomic.Bool                    // see writeCopied
	retentionQueued atomic.Bool                    // in Store.rolled

	waiters storage.WaiterSet
	commit  committer
	backlog *backlog.Partition

	syncMu       orderedMutex // held during a sync or an early write; taken before mu
	mu           sync.Mutex
	id           kafka.TopicID    // see setID
	checkpointed *checkpointEntry // may be nil; it is fixed before the log is handed out
	stopping     bool             // appends are rejected
	copies       []wal.Copy       // in the WAL of an earlier run, until they are replayed and synced
	usage        storage.Usage
	lastError    string // last logged error, to suppress repeats
	*state
}

var _ storage.Log = (*Log)(nil)

// failure is the reason that a log is offline.
type failure struct{ err error }

// state exists once a log is loaded. Log.mu guards it.
type state struct {
	producers      *producer.State
	savedTimes     uint64 // producers.Changes as of producerTimesFile
	thinned        thinning
	cleaned        compact.Progress
	active         *index    // index of the active segment
	firstTimestamp int64     // MaxTimestamp of the active segment's first batch, or -1
	opened         time.Time // when the active segment was created or loaded
	recoveryPoint  int64     // recovery point: all earlier records are synced
	epoch          int32     // leader epoch of the last batch, or -1
	warnedFull     bool      // a full disk has been logged
	unwritable     bool      // the last write of the buffer has found no space or descriptor
	replayBuffered bool      // the replay has put batches into the buffer, and no sync has covered them yet
	pending        []sealed  // sealed segments that await a sync
	dirExists      bool      // the directory and its topic ID file exist
	dirDirty       bool      // the partition directory needs an fsync
	parentDirty    bool      // the data directory and the topic ID file need an fsync
	epochsDirty    bool      // the leader epoch checkpoint is out of date
	indexDirty     bool      // the active segment's index files are out of date
}

// sealed is a rolled segment that has not been synced yet.
type sealed struct {
	seg      *segment
	idx      *index
	snapshot []byte // producer state at its end; nil to write none
}

// errDeleted returns the error of all calls after Store.Delete.
func (l *Log) errDeleted() error {
	return kafka.Errorf(kafka.UnknownTopicOrPartition, "partition %d of topic %q was deleted", l.tp.Partition, l.tp.Topic)
}

// ready loads the log if necessary. It fails if the log is offline. Unless the log is
// already serving, the caller must not hold syncMu or mu.
func (l *Log) ready() error {
	if f := l.failed.Load(); f != nil {
		return f.err
	}
	if err := l.store.flushes.err(); err != nil { // the page cache may have lost blocks too
		return kafka.Hide(kafka.KafkaStorageError, err)
	}
	if l.serving.Load() {
		return nil
	}
	// The periodic commit may be syncing a log that was recovered at startup. A second sync of the
	// same segments would rename its temporary files away.
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	if f := l.failed.Load(); f != nil {
		return f.err
	}
	if l.serving.Load() {
		return nil
	}
	mustCommit, err := l.ensureLoaded()
	if err == nil && mustCommit {
		err = l.commitLoaded()
	}
	if err == nil {
		l.startServing()
	}
	return err
}

// ensureLoaded reports whether the log must be committed before consumers see it. The caller holds syncMu.
func (l *Log) ensureLoaded() (mustCommit bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state == nil {
		if err := l.load(time.Now()); err != nil {
			return false, l.failLoad(err)
		}
	}
	always := l.cfg.Load().Flush == storage.FlushAlways
	return l.copies != nil || always && l.commit.durableEnd.Load() < l.end.Load(), nil
}

// lockReady is ready, and locks mu if it succeeds.
func (l *Log) lockReady() error {
	if err := l.ready(); err != nil {
		return err
	}
	l.mu.Lock()
	if f := l.failed.Load(); f != nil {
		l.mu.Unlock()
		return f.err
	}
	return nil
}

// startServing makes the recovered records visible. The caller holds syncMu.
func (l *Log) startServing() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.loadFailed.Store(nil)
	l.hw.Store(l.end.Load())
	for _, s := range l.segments() {
		s.setVisible(s.size.Load(), s.next.Load())
	}
	l.offsetsKnown.Store(true)
	l.serving.Store(true)
	l.waiters.Moved() // recovery may have found other offsets than the checkpoint has
}

// failLoad reports why the log cannot serve. Its next use tries again, unless a sync has failed. The caller holds mu.
func (l *Log) failLoad(err error) error {
	l.loadFailed.Store(&failure{err})
	if errors.Is(err, ErrSync) {
		return l.failPermanently("sync", err)
	}
	return l.report("open", err)
}

// unload drops what a load has put into memory, and writes nothing. The caller holds mu.
func (l *Log) unload() {
	for _, seg := range l.segments() {
		seg.retire()
		l.store.indexes.drop(seg)
	}
	l.setSegments(nil)
	if l.state != nil {
		l.producers.Clear()
		l.state = nil
	}
}

// report counts and logs a failed operation, suppressing repeats, and returns the error
// for the client. The caller holds mu.
func (l *Log) report(op string, err error) error {
	l.store.metrics.errors.WithLabelValues(op).Inc()
	if errors.Is(err, vfs.ErrDescriptors) {
		l.store.warnDescriptors(err)
		return kafka.Hide(kafka.KafkaStorageError, err)
	}
	if text := op + err.Error(); text != l.lastError {
		l.lastError = text
		l.logger().Error("log operation failed: "+op, zap.Error(err))
	}
	return kafka.Hide(kafka.KafkaStorageError, err)
}

func (l *Log) logger() *zap.Logger {
	return l.store.log.With(zap.String("topic", l.tp.Topic), zap.Int32("partition", l.tp.Partition))
}

// fail takes the log offline. The first error wins.
func (l *Log) fail(err error) {
	if l.failed.CompareAndSwap(nil, &failure{err}) {
		l.backlog.Remove(math.MaxInt64)
		l.waiters.Wake()
	}
}

// failPermanently takes the log offline after an I/O error that may have lost data, and
// marks the store unhealthy.
func (l *Log) failPermanently(op string, err error) error {
	hidden := kafka.Hide(kafka.KafkaStorageError, err)
	flushFailed := l.store.flushes.err() != nil
	if !flushFailed || !l.store.starting { // otherwise recoverLogs tries again
		l.fail(hidden)
	}
	if flushFailed { // that is reported once for all logs
		return hidden
	}
	onlyUnsynced := op == "sync" || op == "append"
	if !onlyUnsynced || !l.store.syncsBeforeAcknowledging() {
		l.store.lostAcknowledged.Store(true)
	}
	l.store.markUnhealthy(l.tp, err)
	l.store.metrics.errors.WithLabelValues(op).Inc()
	l.logger().Error("partition is offline until restart: "+op+" failed", zap.Error(err))
	return hidden
}

// Configure implements storage.Log.
func (l *Log) Configure(c storage.Config) {
	defer fatal.OnPanic()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cfg.Store(&c)
	l.usage.SetHolding(c.Holding)
	l.countUsage()
	if c.Flush == storage.FlushOS { // no sync will come
		l.backlog.Remove(math.MaxInt64)
	}
	if l.state != nil {
		l.producers.SetHolding(c.Holding)
	}
	if c.Flush != storage.FlushAlways && l.serving.Load() && l.end.Load() > l.hw.Load() {
		l.advanceHW(l.end.Load(), l.segments())
		l.waiters.Wake()
	}
}

// segments returns the current segments. The caller must not modify the slice.
func (l *Log) segments() []*segment {
	if list := l.segs.Load(); list != nil {
		return *list
	}
	return nil
}

// setSegments publishes a new segment list. The caller holds mu.
func (l *Log) setSegments(list []*segment) {
	l.segs.Store(&list)
	l.countUsage()
}

// last returns the active segment, or nil. The caller holds mu.
func (l *Log) last() *segment {
	if list := l.segments(); len(list) > 0 {
		return list[len(list)-1]
	}
	return nil
}

// Offsets implements storage.Log. The offsets are 0 if the log cannot be loaded.
func (l *Log) Offsets() storage.Offsets {
	defer fatal.OnPanic()
	if !l.offsetsKnown.Load() {
		if err := l.ready(); err != nil {
			return storage.Offsets{Epoch: l.store.epoch}
		}
	}
	return l.offsets()
}

func (l *Log) offsets() storage.Offsets {
	o := storage.Offsets{Start: l.start.Load(), HighWatermark: l.hw.Load(), End: l.end.Load(), Epoch: l.store.epoch}
	o.LastStable = l.lastStable(o)
	return o
}

// lastStable returns the last stable offset that goes with o.
func (l *Log) lastStable(o storage.Offsets) int64 {
	return max(o.Start, min(o.HighWatermark, l.firstUnstable.Load()))
}

// Size implements storage.Log.
func (l *Log) Size() int64 {
	defer fatal.OnPanic()
	if !l.serving.Load() {
		if m := l.checkpointed; m != nil && l.offsetsKnown.Load() {
			return m.bytes
		}
		if l.ready() != nil {
			return 0
		}
	}
	return sizeOf(l.segments())
}

func sizeOf(list []*segment) int64 {
	total := int64(0)
	for _, s := range list {
		total += s.size.Load()
	}
	return total
}

// Epochs implements storage.Log.
func (l *Log) Epochs() (storage.Epochs, error) {
	defer fatal.OnPanic()
	if err := l.ready(); err != nil {
		return nil, err
	}
	return *l.epochs.Load(), nil
}

// Producers implements storage.Log.
func (l *Log) Producers() ([]storage.Producer, error) {
	defer fatal.OnPanic()
	if err := l.lockReady(); err != nil {
		return nil, err
	}
	defer l.mu.Unlock()
	return l.producers.List(), nil
}
