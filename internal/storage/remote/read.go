package remote

import (
	"context"
	"errors"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/remote/spool"
)

// Read implements storage.Log.
func (l *Log) Read(ctx context.Context, r storage.Read) (storage.Slice, error) {
	for {
		t, o, err := l.snapshot()
		if err != nil {
			return storage.Slice{}, err
		}
		s, err := l.read(ctx, r, &t, o)
		if s.Records != nil && s.Next == t.end {
			t.addCopies(&s, r, readLimit(r, o))
		}
		s.Offsets = o
		if s.Loading == nil || r.Miss != storage.MissWait {
			return s, l.clientError(ctx, err)
		}
		if err := await(ctx, s.Loading); err != nil {
			return storage.Slice{Offsets: o}, err
		}
	}
}

// readLimit returns the offset at which a read stops.
func readLimit(r storage.Read, o storage.Offsets) int64 {
	if r.Committed {
		return o.LastStable
	}
	return o.HighWatermark
}

// read is one attempt of Read. It does not wait for the first block of the tail.
func (l *Log) read(ctx context.Context, r storage.Read, t *tail, o storage.Offsets) (storage.Slice, error) {
	limit := readLimit(r, o)
	switch {
	case r.Offset < o.Start || r.Offset > o.End:
		return storage.Slice{}, l.outOfRange(ctx, r.Offset, o)
	case r.Offset >= limit:
		return storage.Slice{}, nil
	case r.Offset >= t.end:
		return t.readCopies(r, limit), nil
	}
	archived := l.archive.State()
	if r.Offset < max(t.start, archived.Compacted) {
		return l.archive.Read(ctx, r, limit, t.aborted)
	}
	list := t.batches[t.batches.search(r.Offset):t.batches.search(limit)]
	if len(list) == 0 || int(list[0].size) > r.MaxBytes && !r.AtLeast1 {
		return storage.Slice{}, nil
	}
	s := l.collect(ctx, r, list, archived.End)
	var err error
	switch {
	case s.Records != nil:
		if r.Committed {
			s.Aborted = t.abortedIn(r.Offset, s.Next)
		}
	case r.Offset < archived.End:
		return l.archive.Read(ctx, r, limit, t.aborted)
	case r.Miss != storage.MissSkip:
		s.Loading, err = l.session.load(list)
	}
	return s, err
}

// collect returns the leading batches of list that are cached and fit the read. If the
// first is cached, a read with MissWait also waits for the others above archivedEnd.
func (l *Log) collect(ctx context.Context, r storage.Read, list entries, archivedEnd int64) (s storage.Slice) {
	records := new(spool.Records)
	for i, e := range list {
		if i > 0 && records.Size()+int(e.size) > r.MaxBytes {
			break
		}
		if i > 0 && r.Miss == storage.MissWait && e.next > archivedEnd && !e.block.Cached() {
			if done, err := l.session.load(list[i:]); err != nil || await(ctx, done) != nil {
				break // the next read returns the error
			}
		}
		if !records.Add(&e.block.Block, int64(e.position), int64(e.size)) {
			break
		}
		s.Records, s.Next = records, e.next
	}
	return s
}

// outOfRange returns the error for an offset outside the log. OffsetOutOfRange makes a
// consumer reset its position, so the broker first confirms that no successor can have
// written that offset.
func (l *Log) outOfRange(ctx context.Context, offset int64, o storage.Offsets) error {
	if offset > o.HighWatermark {
		if err := l.session.roots.confirmSession(ctx); err != nil {
			return err
		}
	}
	return kafka.Errorf(kafka.OffsetOutOfRange, "offset %d is outside the log's range of %d to %d", offset, o.Start, o.End)
}

// clientError gives a failure its Kafka error code.
func (l *Log) clientError(ctx context.Context, err error) error {
	if err == nil || errors.Is(err, ctx.Err()) {
		return err
	}
	if _, _, unusable := l.snapshot(); unusable != nil {
		return unusable
	}
	if kafka.CodeOf(err) == kafka.UnknownServerError {
		return kafka.Hide(kafka.KafkaStorageError, err)
	}
	return err
}

// OffsetFor implements storage.Log.
func (l *Log) OffsetFor(ctx context.Context, ts int64) (storage.TimeOffset, error) {
	t, o, err := l.snapshot() // first, so that a concurrent checkpoint hides nothing
	if err != nil {
		return storage.NoTimeOffset, err
	}
	found, err := l.archive.OffsetFor(ctx, ts)
	if err != nil || found.Offset >= 0 {
		return found, l.clientError(ctx, err)
	}
	for _, e := range t.unarchived() {
		if e.maxTimestamp < ts {
			continue
		}
		b, err := l.readBatch(ctx, e)
		if err != nil {
			return storage.NoTimeOffset, err
		}
		if found := storage.FirstSince(b, ts, o.Start); found.Offset >= 0 {
			return found, nil
		}
	}
	for _, b := range t.committedCopies() {
		if b.MaxTimestamp() < ts {
			continue
		}
		storage.NoteSearched(ctx, b.Batch)
		if found := storage.FirstSince(b.Batch, ts, o.Start); found.Offset >= 0 {
			return found, nil
		}
	}
	return storage.NoTimeOffset, nil
}

// MaxTimestamp implements storage.Log.
func (l *Log) MaxTimestamp(ctx context.Context) (storage.TimeOffset, error) {
	t, o, err := l.snapshot()
	if err != nil {
		return storage.NoTimeOffset, err
	}
	var newest record.Batch
	reached := storage.NoTimeOffset.Timestamp
	for _, b := range t.committedCopies() {
		if b.MaxTimestamp() > reached {
			newest, reached = b.Batch, b.MaxTimestamp()
		}
	}
	best, err := l.maxStoredTimestamp(ctx, &t, o, reached)
	if err != nil || reached <= best.Timestamp {
		return best, err
	}
	storage.NoteSearched(ctx, newest)
	if found := storage.NewestIn(newest, o.Start); found.Timestamp > best.Timestamp {
		best = found
	}
	return best, nil
}

// maxStoredTimestamp is MaxTimestamp for the offsets below t.end. It reads no batch whose
// timestamps are all below atLeast.
func (l *Log) maxStoredTimestamp(ctx context.Context, t *tail, o storage.Offsets, atLeast int64) (best storage.TimeOffset, err error) {
	best = storage.NoTimeOffset
	newest := entry{maxTimestamp: best.Timestamp}
	for _, e := range t.unarchived() {
		if e.maxTimestamp > newest.maxTimestamp && e.maxTimestamp >= atLeast {
			newest = e
		}
	}
	if l.archive.Reaches(max(newest.maxTimestamp, atLeast)) {
		if best, err = l.archive.MaxTimestamp(ctx); err != nil {
			return storage.NoTimeOffset, l.clientError(ctx, err)
		}
	}
	if newest.maxTimestamp <= best.Timestamp {
		return best, nil
	}
	b, err := l.readBatch(ctx, newest)
	if err != nil {
		return storage.NoTimeOffset, err
	}
	if found := storage.NewestIn(b, o.Start); found.Timestamp > best.Timestamp {
		best = found
	}
	return best, nil
}

// Rewrites implements storage.Log.
func (l *Log) Rewrites() uint64 { return l.archive.Rewrites() }

func (l *Log) readBatch(ctx context.Context, e entry) (record.Batch, error) {
	b := make(record.Batch, e.size)
	_, err := (&tailReader{ctx: ctx, session: l.session, batches: entries{e}}).ReadAt(b, 0)
	storage.NoteSearched(ctx, b)
	return b, l.clientError(ctx, err)
}
