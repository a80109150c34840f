package segment

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// Stopped reads the data directory of a broker that has shut down cleanly. It writes
// nothing, not even a lock. It is safe for concurrent use on different logs.
type Stopped struct {
	ClusterID      string
	Epoch          int32  // of the last startup
	ValidatedEpoch int32  // the headers of batches with a lower epoch may understate timestamps
	Fingerprint    string // changes whenever a broker starts on the directory

	store *Store
}

// OpenStopped opens a data directory. The error wraps *vfs.LockedError if it is in use.
func OpenStopped(fsys vfs.FS, dir string) (*Stopped, error) {
	d, err := OpenBackup(fsys, dir)
	if err == nil && d.store.MayHaveLostWrites() {
		return nil, fmt.Errorf("data directory %s is a restored copy or may have lost writes "+
			"(start a single node on it and stop it with SIGTERM)", dir)
	}
	return d, err
}

// OpenBackup is OpenStopped for a caller that ends the open transactions itself.
func OpenBackup(fsys vfs.FS, dir string) (*Stopped, error) {
	_, p, err := inspectDir(fsys, dir)
	if err != nil {
		return nil, err
	}
	o := DefaultOptions()
	o.FS, o.Dir, o.ProducerBytes = vfs.ReadOnly(fsys), dir, math.MaxInt64
	s := newStore(o, zap.NewNop())
	entries, err := s.readCheckpoint()
	if err != nil {
		return nil, err
	}
	if !s.clean && p.lostWrites {
		return nil, fmt.Errorf("data directory %s lacks a valid %q or %q file (restore those too; if it was not shut down cleanly, "+
			"start a single node on it and stop it with SIGTERM)", dir, checkpointFile, cleanFile)
	}
	if !s.clean {
		return nil, fmt.Errorf("data directory %s was not shut down cleanly (start a single node on it and stop it with SIGTERM)", dir)
	}
	if p.validatedEpoch < 0 {
		p.validatedEpoch = p.epoch + 1
	}
	s.props.Store(&p)
	s.epoch, s.validatedEpoch, s.metrics = p.epoch, p.validatedEpoch, newMetrics(nil)
	for _, m := range entries {
		s.logs[m.tp] = s.newLog(m.tp, m.id)
		s.logs[m.tp].checkpointed = m
	}
	sum := sha256.Sum256(append(p.encode(), encodeCheckpoint(entries)...))
	return &Stopped{p.clusterID, p.epoch, p.validatedEpoch, fmt.Sprintf("%x", sum), s}, nil
}

// CheckUnchanged fails if a broker has started on the directory since OpenStopped.
func (d *Stopped) CheckUnchanged() error {
	now, err := OpenStopped(d.store.o.FS, d.store.o.Dir)
	if err == nil && now.Fingerprint != d.Fingerprint {
		return fmt.Errorf("a broker has run on data directory %s while it was being read", d.store.o.Dir)
	}
	return err
}

// Sizes returns the size in bytes of each log that was ever written to.
func (d *Stopped) Sizes() map[storage.Partition]int64 {
	sizes := map[storage.Partition]int64{}
	for _, l := range d.store.all() {
		if l.checkpointed != nil {
			sizes[storage.Partition{TopicPartition: l.tp, ID: l.id}] = l.checkpointed.bytes
		}
	}
	return sizes
}

// Log returns a log for reading, which is empty if it was never written to. It fails if
// the log does not have the offsets and size that it had at shutdown.
func (d *Stopped) Log(p storage.Partition) (*Log, error) {
	opened, err := d.store.Open(p.TopicPartition, p.ID, unconfigured)
	if err != nil {
		return nil, err
	}
	l := opened.(*Log)
	if err := l.ready(); err != nil {
		// For missing data, err only says why a read-only directory cannot be repaired.
		return nil, fmt.Errorf("%s needs repair (run `kaasd storage verify`): %w", l.dir(), cmp.Or(d.missingData(l), err))
	}
	if m, o := l.checkpointed, l.offsets(); m != nil && (o.Start != m.start || o.End != m.end || l.Size() != m.bytes) {
		return nil, fmt.Errorf("%s has %d bytes with offsets %d to %d, but had %d bytes with offsets %d to %d at shutdown",
			l.dir(), l.Size(), o.Start, o.End, m.bytes, m.start, m.end)
	}
	return l, nil
}

// missingData returns an error if the files of a log are known to hold less than at shutdown.
func (d *Stopped) missingData(l *Log) error {
	names, err := d.store.o.FS.ReadDir(l.dir())
	if errors.Is(err, fs.ErrNotExist) {
		return errors.New("the directory is missing")
	}
	if err != nil || l.checkpointed == nil {
		return nil
	}
	var total int64
	for _, name := range names {
		if filepath.Ext(name) != logSuffix {
			continue
		}
		size, err := d.store.o.FS.Stat(filepath.Join(l.dir(), name))
		if err != nil {
			return nil
		}
		total += size
	}
	if total < l.checkpointed.bytes {
		return fmt.Errorf("its segments have only %d of %d bytes", total, l.checkpointed.bytes)
	}
	return nil
}

// Exported is one segment of a stopped log. Its batches have not been verified.
type Exported struct {
	Data     vfs.File // read-only
	Size     int64
	LogStart int64
	Base     int64 // not above the offset of its first batch
	Next     int64 // offset after its last batch
	Written  time.Time

	Aborted   []storage.AbortedTxn // those that overlap it, in marker order
	Producers []byte               // a snapshot, only if Next is the log end offset
}

// Scan checks each batch, and passes it to visit. A batch is valid only during the call.
func (e Exported) Scan(visit func(record.Batch) error) error {
	w := newScanner(e.Data, e.Size)
	defer w.close()
	for pos, next := int64(0), e.Base; pos < e.Size; {
		b, err := w.header(pos)
		if err == nil {
			b, err = w.batch(b, pos)
		}
		if err != nil {
			return fmt.Errorf("byte %d: %w", pos, err)
		}
		// The checksum does not cover the offset.
		if b.BaseOffset() < next || b.BaseOffset() >= e.Next || b.NextOffset() > e.Next {
			return fmt.Errorf("byte %d: offset %d is out of order", pos, b.BaseOffset())
		}
		pos += b.Size()
		next = b.NextOffset()
		if err := visit(b); err != nil {
			return err
		}
	}
	return nil
}

// Export passes the segments of a log to visit, oldest first, and then closes the log.
func (d *Stopped) Export(ctx context.Context, p storage.Partition, visit func(Exported) error) error {
	l, err := d.Log(p)
	if err != nil {
		return err
	}
	defer l.closeStopped()
	return d.Segments(ctx, p, visit)
}

// Segments is like Export, but leaves the log open.
func (d *Stopped) Segments(ctx context.Context, p storage.Partition, visit func(Exported) error) error {
	l, err := d.Log(p)
	if err != nil {
		return err
	}
	for _, seg := range l.segments() {
		if seg.next.Load() < l.start.Load() {
			continue
		}
		if err := l.export(ctx, seg, visit); err != nil {
			return fmt.Errorf("%s: %w", seg.path+logSuffix, err)
		}
	}
	return nil
}

func (l *Log) export(ctx context.Context, seg *segment, visit func(Exported) error) error {
	file, err := seg.acquire()
	if err != nil {
		return err
	}
	defer seg.release()
	e := Exported{Data: file, Size: seg.size.Load(), LogStart: l.start.Load(), Base: seg.base, Next: seg.next.Load()}
	if e.Written, err = seg.modTime(); err != nil {
		return err
	}
	if e.Aborted, err = l.aborted(ctx, seg, seg.base, e.Next); err != nil {
		return err
	}
	if e.Next == l.end.Load() {
		l.mu.Lock()
		e.Producers = l.producers.SnapshotWithIdleTimes()
		l.mu.Unlock()
	}
	return visit(e)
}

// Close closes all logs.
func (d *Stopped) Close() {
	for _, l := range d.store.all() {
		l.closeStopped()
	}
}

// closeStopped releases the files and memory of a log without writing anything.
func (l *Log) closeStopped() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fail(errStopped)
	l.unload()
}
