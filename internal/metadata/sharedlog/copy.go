package sharedlog

import (
	"context"
	"fmt"
	"slices"
	"time"

	"kaasd/internal/storage/object"
)

// keptCopies leaves the operator an older copy if the newest is damaged.
const keptCopies = 2

// WriteCopy stores a snapshot in the bucket, where it replaces the journal up to a head.
// It must describe exactly that head; see Observe.
func (l *Log) WriteCopy(ctx context.Context, at Head, snapshot []byte) error {
	return object.Write(ctx, l.bucket, namePrefix(copyPrefix, at.Generation, at.End)+"copy", wrap(snapshot))
}

// listAllSaved returns the copies, and then the journal objects.
func listAllSaved(ctx context.Context, bucket object.Bucket) ([]savedObject, error) {
	copies, err := listSaved(ctx, bucket, copyPrefix)
	if err != nil {
		return nil, err
	}
	journal, err := listSaved(ctx, bucket, journalPrefix)
	return append(copies, journal...), err
}

// ReadSaved applies the newest snapshot in the bucket and the journal after it. It
// returns the time at which the last of them was written. The error wraps
// object.ErrNotFound if there is no snapshot.
func ReadSaved(ctx context.Context, bucket object.Bucket, apply ApplyFunc) (written time.Time, err error) {
	all, err := listAllSaved(ctx, bucket)
	if err != nil {
		return time.Time{}, err
	}
	chain, err := newestChain(all)
	if err != nil {
		return time.Time{}, err
	}
	var position int64
	for i, o := range chain {
		payloads, err := o.payloadsFrom(ctx, bucket, position)
		if err != nil {
			return time.Time{}, err
		}
		if err := apply(payloads, i == 0); err != nil {
			return time.Time{}, fmt.Errorf("object %s: %w", o.Name, err)
		}
		position = o.head.End
	}
	return chain[len(chain)-1].Modified, nil
}

// newestChain selects the objects that lead to the newest state in a result of
// listAllSaved. The journals of several brokers overlap.
func newestChain(all []savedObject) ([]savedObject, error) {
	var last savedObject
	for _, o := range all {
		if o.first < 0 && !o.head.before(last.head) {
			last = o
		}
	}
	if last.Name == "" {
		return nil, fmt.Errorf("%s: %w", copyPrefix, object.ErrNotFound)
	}
	chain := []savedObject{last}
	for _, o := range all {
		continues := o.head.Generation == last.head.Generation && o.first <= last.head.End
		if continues && last.head.before(o.head) {
			last = o
			chain = append(chain, o)
		}
	}
	// Without the later entries, their topics would look deleted and lose their objects.
	if i := slices.IndexFunc(all, func(o savedObject) bool { return last.head.before(o.head) }); i >= 0 {
		return nil, fmt.Errorf("the entries between objects %s and %s are missing (restore them, or delete the later objects in %s to give up their changes)",
			last.Name, all[i].Name, journalPrefix)
	}
	return chain, nil
}

// Collect deletes old copies, the journal that the oldest remaining copy covers, and the
// payloads of all positions that have been trimmed, including those of failed appends. A
// broker that lags only deletes less.
func (l *Log) Collect(ctx context.Context) error {
	copies, err := listSaved(ctx, l.bucket, copyPrefix)
	if err != nil {
		return err
	}
	old := max(0, len(copies)-keptCopies)
	for _, c := range copies[:old] {
		if err := l.bucket.Delete(ctx, c.Name); err != nil {
			return err
		}
	}
	if len(copies) > 0 {
		covered := copies[old].head
		if err := l.deleteBelow(ctx, journalPrefix, covered.Generation, covered.End+1); err != nil {
			return err
		}
	}
	head := l.Head()
	return l.deleteBelow(ctx, entryPrefix, head.Generation, head.Start)
}

// deleteBelow deletes the objects with a prefix that are named after an earlier position.
func (l *Log) deleteBelow(ctx context.Context, prefix string, generation, position int64) error {
	for info, err := range l.bucket.List(ctx, prefix) {
		if err != nil || info.Name >= namePrefix(prefix, generation, position) {
			return err
		}
		if err := l.bucket.Delete(ctx, info.Name); err != nil {
			return err
		}
	}
	return nil
}
