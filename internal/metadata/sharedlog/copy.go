package sharedlog

import (
	"context"
	"fmt"
	"time"

	"kaasd/internal/object"
)

// keptCopies leaves the operator an older copy if the newest is damaged.
const keptCopies = 2

// WriteCopy stores a snapshot in the bucket, where it survives the loss of etcd.
func (l *Log) WriteCopy(ctx context.Context, at Head, snapshot []byte) error {
	return object.Write(ctx, l.bucket, namePrefix(copyPrefix, at.Generation, at.End)+"copy", wrap(snapshot))
}

// ReadCopy returns the newest copy and the time at which it was written. The error wraps
// object.ErrNotFound if there is none.
func ReadCopy(ctx context.Context, bucket object.Bucket) ([]byte, time.Time, error) {
	copies, err := listCopies(ctx, bucket)
	if err != nil {
		return nil, time.Time{}, err
	}
	if len(copies) == 0 {
		return nil, time.Time{}, fmt.Errorf("%s: %w", copyPrefix, object.ErrNotFound)
	}
	newest := copies[len(copies)-1]
	snapshot, err := readObject(ctx, bucket, newest.Name)
	return snapshot, newest.Modified, err
}

type copyInfo struct {
	object.Info
	generation int64
}

// listCopies returns the copies from oldest to newest.
func listCopies(ctx context.Context, bucket object.Bucket) (copies []copyInfo, err error) {
	for info, err := range bucket.List(ctx, copyPrefix) {
		if err != nil {
			return nil, err
		}
		c := copyInfo{Info: info}
		if _, err := fmt.Sscanf(info.Name, copyPrefix+"%d-", &c.generation); err == nil {
			copies = append(copies, c)
		}
	}
	return copies, nil
}

// Collect deletes old copies, and the payloads of all positions that have been trimmed,
// including those of failed appends. A broker that lags only deletes less.
func (l *Log) Collect(ctx context.Context) error {
	copies, err := listCopies(ctx, l.bucket)
	if err != nil {
		return err
	}
	for _, c := range copies[:max(0, len(copies)-keptCopies)] {
		if err := l.bucket.Delete(ctx, c.Name); err != nil {
			return err
		}
	}
	head := l.Head()
	for info, err := range l.bucket.List(ctx, entryPrefix) {
		if err != nil || info.Name >= namePrefix(entryPrefix, head.Generation, head.Start) {
			return err
		}
		if err := l.bucket.Delete(ctx, info.Name); err != nil {
			return err
		}
	}
	return nil
}
