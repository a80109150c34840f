package segment

import (
	"fmt"
	"io"

	"kaasd/internal/storage/vfs"
)

// queryIndex calls query with the index of seg, loading it if necessary.
func (l *Log) queryIndex(seg *segment, query func(*index) int64) (int64, error) {
	seg.idxMu.RLock()
	if seg.live != nil {
		defer seg.idxMu.RUnlock()
		return query(seg.live), nil
	}
	seg.idxMu.RUnlock()
	x := l.store.indexes.get(seg)
	if x == nil {
		var err error
		if x, err = l.readIndex(seg); err != nil {
			return 0, err
		}
	}
	return query(x), nil
}

// readIndex loads the index of a sealed segment, and rebuilds it if the files are
// missing or invalid.
func (l *Log) readIndex(seg *segment) (*index, error) {
	file, err := seg.acquire()
	if err != nil {
		return nil, err
	}
	defer seg.release()
	x, err := loadIndex(l.store.o.FS, seg, file)
	if seg.isRetired() { // the files may belong to its replacement
		return nil, errSegmentDeleted
	}
	if err == nil {
		seg.maxTS.Store(x.max.ts)
		l.store.indexes.put(seg, x)
		return x, nil
	}
	if err := l.rebuildIndex(seg, file); err != nil {
		return nil, err
	}
	if x := l.store.indexes.get(seg); x != nil {
		return x, nil
	}
	return newIndex(seg.base), nil // already evicted; an empty index scans from the start
}

// loadIndex reads and validates the index files of a segment whose size and next offset
// are known.
func loadIndex(fsys vfs.FS, seg *segment, file vfs.File) (*index, error) {
	offsets, err := vfs.ReadFile(fsys, seg.path+indexSuffix, 64<<20)
	if err != nil {
		return nil, err
	}
	times, err := vfs.ReadFile(fsys, seg.path+timeSuffix, 64<<20)
	if err != nil {
		return nil, err
	}
	x, err := decodeIndex(seg.base, seg.next.Load(), seg.size.Load(), offsets, times)
	switch {
	case err != nil:
		return nil, err
	case len(times) > 0:
		return x, x.checkMaxTimestamp(file, seg.size.Load())
	case seg.size.Load() > 0:
		return nil, errNoTimes
	}
	return x, nil
}

// errNoTimes is an empty time index. Only a scan shows whether it was cut, or no record has a
// timestamp. Such segments are rare, so the broker rebuilds their index.
var errNoTimes = fmt.Errorf("%w", errIndex)

// checkMaxTimestamp compares the index's largest timestamp, which retention and lookups
// rely on, with the batch that it points to.
func (x *index) checkMaxTimestamp(file vfs.File, size int64) error {
	w := newScanner(file, size)
	defer w.close()
	offset := x.base + int64(x.max.rel)
	for pos := x.position(offset); ; {
		b, err := w.header(pos)
		if err != nil {
			return errIndex
		}
		if b.NextOffset() > offset {
			if b.NextOffset() != offset+1 || b.MaxTimestamp() != x.max.ts {
				return errIndex
			}
			return nil
		}
		pos += b.Size()
	}
}

// rebuildIndex indexes a sealed segment from its batch headers and caches the result.
func (l *Log) rebuildIndex(seg *segment, file vfs.File) error {
	seg.idxMu.RLock()
	live := seg.live != nil
	seg.idxMu.RUnlock()
	if live {
		return fmt.Errorf("%w: %s", errBadPosition, seg.path+logSuffix)
	}
	x := newIndex(seg.base)
	w := newScanner(file, seg.size.Load())
	defer w.close()
	for pos := int64(0); ; {
		b, err := w.header(pos)
		if err == io.EOF {
			break
		}
		if err != nil {
			return fmt.Errorf("index %s at %d: %w", seg.path+logSuffix, pos, err)
		}
		x.add(b, pos, l.cfg.Load().IndexIntervalBytes)
		pos += b.Size()
	}
	seg.maxTS.Store(x.max.ts)
	l.store.indexes.put(seg, x)
	return nil
}
