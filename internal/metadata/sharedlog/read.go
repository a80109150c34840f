package sharedlog

import (
	"context"
	"errors"
	"fmt"

	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/object"
)

// readAhead is the number of entries that are read together with the head. It saves a
// round trip for a reader that is slightly behind.
const readAhead = 2

// errTrimmed means that entries were deleted while they were being read.
var errTrimmed = errors.New("the log was trimmed during the read")

// values holds etcd values by key. The value of a missing key is empty.
type values map[string][]byte

func (v values) head() (Head, error) {
	if len(v[headKey]) == 0 {
		return Head{}, ErrMissing
	}
	return decodeHead(v[headKey])
}

// read atomically reads the head and count entries.
func (l *Log) read(ctx context.Context, position, count int64) (Head, values, kv.Revision, error) {
	ops := []kv.Op{kv.Get(headKey)}
	for i := range count {
		ops = append(ops, kv.Get(entryKey(position+i)))
	}
	result, err := l.kv.Txn(ctx, kv.Txn{Then: ops})
	if err != nil {
		return Head{}, nil, 0, err
	}
	found := values{}
	for i, e := range result.Entries {
		found[ops[i].Key] = e.Value
	}
	head, err := found.head()
	if err != nil && !errors.Is(err, ErrMissing) {
		l.progress.recordUnreadable()
	}
	return head, found, result.Revision, err
}

// refresh applies the log up to its current head, and returns the revision of that head.
func (l *Log) refresh(ctx context.Context) (kv.Revision, error) {
	for {
		from := l.Head()
		to, found, revision, err := l.read(ctx, from.End, readAhead)
		if err != nil {
			return 0, err
		}
		if to.before(from) {
			return 0, behindError(to, from)
		}
		if err := l.advance(ctx, to, found); !errors.Is(err, errTrimmed) {
			return revision, err
		}
	}
}

func behindError(stored, seen Head) error {
	return fmt.Errorf("the log in etcd ends at entry %d, but entry %d was read earlier (never restore an old etcd snapshot)", stored.End-1, seen.End-1)
}

// advance applies the log up to a head.
func (l *Log) advance(ctx context.Context, to Head, known values) error {
	from := l.Head()
	l.progress.record(to, from)
	if !from.before(to) {
		return nil
	}
	entries, reset, err := l.entriesBetween(ctx, from, to, known)
	if err != nil {
		return err
	}
	return l.commit(to, entries, reset)
}

// entriesBetween returns the entries that lead from one head to another, and reads those
// that known lacks. With reset, they begin with a snapshot instead.
func (l *Log) entriesBetween(ctx context.Context, from, to Head, known values) (entries []entry, reset bool, err error) {
	first := from.End
	reset = from.Generation != to.Generation || from.End < to.Start
	if reset {
		first = to.Snapshot
	}
	for position := first; position < to.End; position++ {
		key := entryKey(position)
		if len(known[key]) == 0 {
			if known, err = l.readEntries(ctx, position, to); err != nil {
				return nil, false, err
			}
		}
		e, err := decodeEntry(known[key])
		if err == nil && e.has(flagInBucket) && (reset || !e.has(flagSnapshot)) {
			e.payload, err = readObject(ctx, l.bucket, e.objectName(to.Generation, position))
		}
		if err != nil {
			return nil, false, fmt.Errorf("key %s: %w", key, err)
		}
		entries = append(entries, e)
	}
	return entries, reset, nil
}

// readEntries reads the entry at position and some of those after it.
func (l *Log) readEntries(ctx context.Context, position int64, to Head) (values, error) {
	head, found, _, err := l.read(ctx, position, min(to.End-position, kv.MaxOps-1))
	switch {
	case err != nil:
		return nil, err
	case head.Generation != to.Generation || head.Start > position:
		return nil, errTrimmed
	case len(found[entryKey(position)]) == 0:
		return nil, fmt.Errorf("key %s is missing", entryKey(position))
	}
	return found, nil
}

func readObject(ctx context.Context, bucket object.Bucket, name string) ([]byte, error) {
	data, err := object.Read(ctx, bucket, name)
	if err == nil {
		data, err = unwrap(data)
	}
	if err != nil {
		return nil, fmt.Errorf("object %s: %w", name, err)
	}
	return data, nil
}
