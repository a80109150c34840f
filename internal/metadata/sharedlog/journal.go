package sharedlog

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"kaasd/internal/storage/object"
)

// snapshotSuffix ends the name of a journal object that begins with a snapshot.
const snapshotSuffix = "snapshot"

// Saved reports whether Save has nothing to write.
func (l *Log) Saved() bool {
	wanted := *l.applying.Load()
	return !l.saved.Load().before(wanted)
}

// Save returns once the bucket alone holds every entry that was applied, or being
// applied, at the time of the call. It does no I/O if there is no new one. Concurrent
// calls share a write.
func (l *Log) Save(ctx context.Context) error {
	wanted := *l.applying.Load()
	if !l.saved.Load().before(wanted) {
		return nil
	}
	if err := l.saving.Acquire(ctx, 1); err != nil {
		return err
	}
	defer l.saving.Release(1)
	for l.saved.Load().before(wanted) {
		err := l.writeJournal(ctx, wanted)
		if err != nil && !errors.Is(err, errTrimmed) {
			return fmt.Errorf("write the metadata to the bucket: %w", err)
		}
	}
	return nil
}

// writeJournal copies the entries that this Log has not saved from etcd to the bucket.
// The caller holds saving.
func (l *Log) writeJournal(ctx context.Context, wanted Head) error {
	from := *l.saved.Load()
	to, found, _, err := l.read(ctx, from.End, readAhead)
	if err != nil {
		return err
	}
	if to.before(wanted) {
		return behindError(to, wanted)
	}
	entries, reset, err := l.entriesBetween(ctx, from, to, found)
	if err != nil {
		return err
	}
	suffix := fmt.Sprintf("%020d", from.End)
	if reset {
		suffix = snapshotSuffix
	}
	var body []byte
	for _, e := range entries {
		if !reset && e.has(flagSnapshot) {
			e.payload = nil
		}
		body = binary.BigEndian.AppendUint32(body, uint32(len(e.payload)))
		body = append(body, e.payload...)
	}
	if err := object.Write(ctx, l.bucket, namePrefix(journalPrefix, to.Generation, to.End)+suffix, wrap(body)); err != nil {
		return err
	}
	l.saved.Store(&to)
	return nil
}

// VerifyJournal is CatchUp, and fails if the journal has entries that etcd has lost. New
// entries would take their positions, and a recovery would mix the two histories. It also
// fails after an unfinished recovery into another etcd, whose generation would hide them.
func (l *Log) VerifyJournal(ctx context.Context) error {
	// The listing comes first, so etcd had committed all that it shows.
	saved, err := listAllSaved(ctx, l.bucket)
	if err != nil {
		return err
	}
	if err := l.CatchUp(ctx); err != nil {
		return err
	}
	head := l.Head()
	for _, o := range slices.Backward(saved) {
		if o.head.Generation > head.Generation {
			return errors.New("a recovery into another etcd has replaced the metadata in the bucket " +
				"(run `kaasd cluster recover` again, and start the brokers on that etcd)")
		}
		if o.head.Generation == head.Generation && o.head.End > head.End {
			return fmt.Errorf("the log ends at entry %d in etcd and at entry %d in the bucket: etcd is older than the bucket, "+
				"as after restoring a snapshot (stop all brokers and run `kaasd cluster recover` on an empty etcd)", head.End-1, o.head.End-1)
		}
	}
	return nil
}

// decodeJournal returns the payload of each entry in the body of a journal object.
func decodeJournal(body []byte) (payloads [][]byte, err error) {
	for len(body) > 0 {
		if len(body) < 4 || int64(binary.BigEndian.Uint32(body)) > int64(len(body)-4) {
			return nil, errors.New("an entry is truncated")
		}
		end := 4 + int(binary.BigEndian.Uint32(body))
		payloads = append(payloads, body[4:end])
		body = body[end:]
	}
	return payloads, nil
}

// savedObject is a copy or a journal object.
type savedObject struct {
	object.Info
	head  Head  // only Generation and End are set
	first int64 // position of its first entry; -1 if it begins with a snapshot
}

func (o savedObject) isCopy() bool { return strings.HasPrefix(o.Name, copyPrefix) }

// listSaved returns the copies or the journal objects, from oldest to newest.
func listSaved(ctx context.Context, bucket object.Bucket, prefix string) (list []savedObject, err error) {
	for info, err := range bucket.List(ctx, prefix) {
		if err != nil {
			return nil, err
		}
		o := savedObject{Info: info, first: -1}
		// A word in place of the first position ends the scan early.
		fields, _ := fmt.Sscanf(info.Name, prefix+"%d-%d-%d", &o.head.Generation, &o.head.End, &o.first)
		if fields >= 2 {
			list = append(list, o)
		}
	}
	return list, nil
}

// payloadsFrom reads the object and returns its payloads from a position on. If it
// begins with a snapshot, it returns all of them.
func (o savedObject) payloadsFrom(ctx context.Context, bucket object.Bucket, position int64) ([][]byte, error) {
	body, err := readObject(ctx, bucket, o.Name)
	if err != nil || o.isCopy() {
		return [][]byte{body}, err
	}
	payloads, err := decodeJournal(body)
	switch {
	case err != nil:
		return nil, fmt.Errorf("object %s: %w", o.Name, err)
	case o.first < 0:
		return payloads, nil
	case int64(len(payloads)) != o.head.End-o.first:
		return nil, fmt.Errorf("object %s: its %d entries do not match its name", o.Name, len(payloads))
	}
	return payloads[position-o.first:], nil
}
