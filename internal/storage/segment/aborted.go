package segment

import (
	"context"
	"errors"
	"fmt"
	"sort"

	"go.uber.org/zap"

	"kaasd/internal/storage"
	"kaasd/internal/storage/producer"
	"kaasd/internal/storage/vfs"
)

// aborted returns the aborted transactions that overlap the stable offsets
// [from, to) of seg. It fails with errSegmentDeleted if seg was replaced, because
// the indexes omit transactions whose data the cleaner has removed.
func (l *Log) aborted(ctx context.Context, seg *segment, from, to int64) ([]storage.AbortedTxn, error) {
	markers := l.abortRange.Load()
	if markers.Next <= from {
		return nil, nil
	}
	list := l.segments()
	i := segmentIndex(list, seg.base)
	if i < 0 || list[i] != seg {
		return nil, errSegmentDeleted
	}
	var found []storage.AbortedTxn
	for ; i < len(list) && list[i].base < markers.Next; i++ {
		if !markers.Overlaps(list[i].base, list[i].next.Load()) {
			continue
		}
		x, err := l.abortsOf(ctx, list, i)
		if err != nil {
			return nil, err
		}
		for _, txn := range x[sort.Search(len(x), func(n int) bool { return x[n].LastOffset >= from }):] {
			if txn.FirstOffset < to {
				found = append(found, txn)
			}
			if txn.LastStable >= to {
				return found, nil
			}
		}
	}
	return found, nil
}

// abortsOf returns the abort index of list[i], loading or rebuilding it if necessary.
func (l *Log) abortsOf(ctx context.Context, list []*segment, i int) (abortIndex, error) {
	seg := list[i]
	if x := seg.aborts.Load(); x != nil {
		return *x, nil
	}
	if x := l.store.indexes.getAborts(seg); x != nil {
		return x, nil
	}
	x, err := readAborts(l.store.o.FS, seg)
	if seg.isRetired() { // the file may belong to its replacement
		return nil, errSegmentDeleted
	}
	if err != nil && !errors.Is(err, vfs.ErrDescriptors) {
		l.logger().Warn("cannot read the aborted transaction index; rebuilding it from the log", zap.String("segment", seg.path+logSuffix), zap.Error(err))
		x, err = l.rebuildAborts(ctx, list, i)
	}
	switch {
	case err != nil:
		return nil, err
	case len(x) == 0:
		seg.aborts.Store(noAborts)
	default:
		l.store.indexes.putAborts(seg, x)
	}
	return x, nil
}

// rebuildAborts returns the abort index of list[i]. A transaction can begin in any
// earlier segment, so it scans from the start of the log. To avoid repeating that,
// it continues while the following indexes are lost too.
func (l *Log) rebuildAborts(ctx context.Context, list []*segment, i int) (abortIndex, error) {
	var open producer.OpenTxns
	var wanted abortIndex
	for n, seg := range list {
		if n > i && !l.lacksAborts(seg) {
			break
		}
		x, err := scanAborts(ctx, seg, &open)
		if err != nil {
			return nil, fmt.Errorf("rebuild %s: %w", list[i].path+abortSuffix, err)
		}
		if n == i {
			wanted = x
		}
		l.syncMu.Lock()
		if n >= i && !seg.isRetired() {
			_ = l.saveAborts(seg, x) // on failure it is rebuilt again
		}
		l.syncMu.Unlock()
	}
	return wanted, nil
}

func (l *Log) lacksAborts(seg *segment) bool {
	if seg.aborts.Load() != nil {
		return false
	}
	_, err := readAborts(l.store.o.FS, seg)
	return err != nil
}

// scanAborts applies the batches of a sealed segment to open.
func scanAborts(ctx context.Context, seg *segment, open *producer.OpenTxns) (abortIndex, error) {
	var x abortIndex
	for b, err := range seg.headers() {
		if err = errors.Join(err, ctx.Err()); err != nil {
			return nil, err
		}
		if txn, aborted := open.Apply(b); aborted {
			x = append(x, txn)
		}
	}
	return x, nil
}

// saveAborts writes the abort index of a sealed segment. From a log's first abort
// on, even an empty one is written, so that a missing file always means a lost one.
func (l *Log) saveAborts(seg *segment, x abortIndex) error {
	if !l.abortRange.Load().Overlaps(0, seg.next.Load()) {
		return nil
	}
	return vfs.WriteFile(l.store.o.FS, seg.path+abortSuffix, x.encode(seg.size.Load()))
}
