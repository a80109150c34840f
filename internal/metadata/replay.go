package metadata

import (
	"context"
	"fmt"

	"go.uber.org/zap"

	"kaasd/internal/codec/record"
)

// replay is the state of a log replay.
type replay struct {
	s            *Store
	draft        *Draft
	start        int64 // log start offset
	snapshotSize int64 // size of the last snapshot read so far
	remaining    int   // records of that snapshot not yet read

	decoder strictDecoder
}

// replay applies the whole log to an image.
func (s *Store) replay(ctx context.Context, empty *Image) (*Image, error) {
	r := replay{s: s, draft: empty.edit(), start: s.log.Offsets().Start}
	next, err := s.log.Replay(ctx, r.record)
	if err == nil {
		err = r.checkEnd(next)
	}
	if err != nil {
		return nil, err
	}
	s.log.SetLiveSize(r.snapshotSize)
	if s.unknownRecords > 0 {
		s.logger.Warn("the metadata log contains records from a newer version; it will not be truncated until that version runs again",
			zap.Int("changes", s.unknownRecords))
	}
	return r.draft.done(), nil
}

// checkEnd returns an error if records are missing from the end of the log.
func (r *replay) checkEnd(next int64) error {
	switch end := r.s.log.Offsets().End; {
	case next < end:
		return fmt.Errorf("offset %d: records are missing before the log end offset", next)
	case r.remaining > 0:
		return fmt.Errorf("offset %d: the log ends inside a snapshot; %d of its records are missing", next, r.remaining)
	case r.start > 0 && r.start == end:
		return fmt.Errorf("offset %d: the log is empty but does not start at offset 0 (restore the data directory from a backup)", next)
	}
	return nil
}

func (r *replay) record(rec record.Record) error {
	kind := string(rec.Key)
	if rec.Offset == r.start && r.start > 0 && kind != (snapshotHeader{}).kind() {
		return fmt.Errorf("%s: the log was truncated but does not start with a snapshot (restore the data directory from a backup)", kind)
	}
	decode, known := decoders[kind]
	if !known {
		r.s.logger.Warn("skipping a metadata record of an unknown kind", zap.String("kind", kind), zap.Int64("offset", rec.Offset))
		r.count(nil, false, rec)
		return nil
	}
	c, complete, err := decode(&r.decoder, rec.Value)
	if deletion, ok := c.(TopicDeleted); ok {
		if t, ok := r.draft.TopicByID(deletion.ID); ok {
			r.s.deleted = append(r.s.deleted, t)
		}
	}
	if err == nil {
		err = c.apply(r.draft)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", kind, err)
	}
	r.count(c, complete, rec)
	return nil
}

// count tracks the size of the last snapshot and the unknown records since its start.
func (r *replay) count(c Change, complete bool, rec record.Record) {
	if began, ok := c.(snapshotHeader); ok {
		r.s.unknownRecords, r.snapshotSize, r.remaining = 0, 0, began.Changes+1
	}
	if r.remaining > 0 {
		r.remaining--
		r.snapshotSize += r.s.log.RecordSize(rec.Key, rec.Value)
	}
	if !complete {
		r.s.unknownRecords++
	}
}
