package sharedlog

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"time"

	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/object"
)

// ErrConflict means that another entry was appended first. Nothing was written.
var ErrConflict = errors.New("the metadata log was changed concurrently")

// retryDelay is the pause before a failed transaction is repeated.
const retryDelay = 50 * time.Millisecond

// Append commits and applies an entry if the log still ends at a head from Log.Head. It
// retries until ctx ends. After an error other than ErrConflict the outcome is unknown.
func (l *Log) Append(ctx context.Context, at Head, payload []byte) error {
	return l.append(ctx, at, newEntry(0, payload))
}

// AppendSnapshot is Append for a payload that restates the whole log.
func (l *Log) AppendSnapshot(ctx context.Context, at Head, payload []byte) error {
	return l.append(ctx, at, newEntry(flagSnapshot, payload))
}

func newEntry(flags byte, payload []byte) entry {
	e := entry{flags: flags, payload: payload}
	rand.Read(e.id[:])
	if len(payload) > maxInline {
		e.flags |= flagInBucket
	}
	return e
}

func (l *Log) append(ctx context.Context, at Head, e entry) error {
	txn, to := kv.Txn{If: []kv.Cond{kv.ValueEqual(headKey, at.encode())}}, at.after(e)
	if to.Start > at.Start {
		txn.Then = []kv.Op{kv.DeleteRange(entryKey(0), entryKey(to.Start))}
	}
	if err := l.write(ctx, txn, at, e); err != nil {
		return err
	}
	return l.commit(to, []entry{e}, false)
}

// write adds the entry and the head after it to txn, and repeats txn until its outcome
// is known.
func (l *Log) write(ctx context.Context, txn kv.Txn, at Head, e entry) error {
	if e.has(flagInBucket) {
		if err := object.Write(ctx, l.bucket, e.objectName(at.Generation, at.End), wrap(e.payload)); err != nil {
			return fmt.Errorf("upload entry %d: %w", at.End, err)
		}
	}
	key, value := entryKey(at.End), e.encode()
	txn.Then = append(txn.Then, kv.Put(key, value), kv.Put(headKey, at.after(e).encode()))
	txn.Else = []kv.Op{kv.Get(key)}
	for repeated := false; ; repeated = true {
		switch result, err := l.kv.Txn(ctx, txn); {
		case err != nil:
			select {
			case <-time.After(retryDelay):
			case <-ctx.Done():
				return fmt.Errorf("write entry %d: %w", at.End, err)
			}
		case result.Succeeded || bytes.Equal(result.Entries[0].Value, value):
			return nil
		case repeated && !result.Entries[0].Exists():
			return fmt.Errorf("entry %d was trimmed before the outcome of its write was known", at.End)
		default:
			return ErrConflict
		}
	}
}

// Create starts the log of a new cluster with a snapshot, unless another broker has done
// so. It returns ErrMissing if a log has existed before: with empty metadata, the
// records of all topics would be collected as garbage.
func (l *Log) Create(ctx context.Context, snapshot []byte) error {
	entries, _, err := l.kv.List(ctx, entryPrefix)
	if err != nil {
		return err
	}
	saved, err := listAllSaved(ctx, l.bucket)
	if err != nil {
		return err
	}
	if len(entries) == 0 && len(saved) == 0 {
		txn := kv.Txn{If: []kv.Cond{kv.Missing(headKey)}}
		if err := l.write(ctx, txn, Head{Generation: 1}, newEntry(flagSnapshot, snapshot)); err != nil && !errors.Is(err, ErrConflict) {
			return err
		}
	}
	return l.CatchUp(ctx)
}

// Replace discards any existing log, starts a new generation with a snapshot, and writes
// a copy of it. It can be repeated after an error.
func Replace(ctx context.Context, store kv.Store, bucket object.Bucket, snapshot []byte) error {
	l := New(store, bucket, nil)
	txn := kv.Txn{If: []kv.Cond{kv.Missing(headKey)}, Then: []kv.Op{kv.DeleteRange(entryKey(1), entryKey(math.MaxInt64))}}
	old, _, _, err := l.read(ctx, 0, 0)
	if err == nil {
		txn.If[0] = kv.ValueEqual(headKey, old.encode())
	} else if !errors.Is(err, ErrMissing) {
		return err
	}
	saved, err := listAllSaved(ctx, bucket)
	if err != nil {
		return err
	}
	at, e := Head{Generation: old.Generation + 1}, newEntry(flagSnapshot, snapshot)
	for _, o := range saved {
		at.Generation = max(at.Generation, o.head.Generation+1)
	}
	if err := l.write(ctx, txn, at, e); err != nil {
		return err
	}
	return l.WriteCopy(ctx, at.after(e), snapshot)
}
