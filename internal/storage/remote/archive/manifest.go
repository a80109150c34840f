package archive

import (
	"context"
	"fmt"
	"sort"
	"unique"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
	"kaasd/internal/storage/compact"
	"kaasd/internal/storage/object"
)

// State describes the archived part of a log. Its slices must not be modified.
type State struct {
	Start, End int64
	Size       int64 // of all batches, in bytes
	Compacted  int64 // the cleaner has changed nothing from this offset on
	Epochs     storage.Epochs
	Producers  []byte // producer.State.Snapshot as of End; nil if there is none
}

// manifest is one version of a log. It is immutable once it is current.
type manifest struct {
	State
	name           string // empty before the first checkpoint
	firstUnstable  int64  // as of End
	validatedEpoch int64  // see Origin
	progress       compact.Progress
	segments       []segment
	rewrites       uint64 // by compaction since the log was opened; not stored
}

// segment describes the object that holds the offsets [base, next).
type segment struct {
	id         objectID
	base, next int64
	size       int64 // of the batches, and thus the position of the index
	checksum   int64 // of the first block, so that a small segment is read without its index

	firstTimestamp, maxTimestamp int64 // of the first batch and the newest record, or -1
	firstWrite, lastWrite        int64 // when its batches were checkpointed, Unix ms

	firstAborted int64 // lowest offset of the transactions that it aborts, or math.MaxInt64
	level        int64 // number of times that it has been merged
}

func (m *manifest) fields(c *cursor) {
	c.numbers(&m.Start, &m.End, &m.firstUnstable, &m.Compacted, &m.validatedEpoch)
	c.numbers(&m.progress.FirstDirty, &m.progress.Goal, &m.progress.Horizon)
	c.bytes(&m.Producers)
	elements(c, &m.Epochs, func(e *storage.EpochStart, c *cursor) {
		epoch := int64(e.Epoch)
		c.numbers(&epoch, &e.Start)
		if c.decoding {
			e.Epoch = int32(epoch)
		}
	})
	elements(c, &m.segments, (*segment).fields)
}

func (s *segment) fields(c *cursor) {
	var incarnation []byte
	if !c.decoding {
		incarnation = []byte(s.id.incarnation.Value())
	}
	c.bytes(&incarnation)
	if c.decoding {
		s.id.incarnation = unique.Make(string(incarnation))
	}
	c.numbers(&s.id.epoch, &s.id.sequence, &s.base, &s.next, &s.size, &s.checksum)
	c.numbers(&s.firstTimestamp, &s.maxTimestamp, &s.firstWrite, &s.lastWrite, &s.firstAborted, &s.level)
}

func decodeManifest(raw []byte) (*manifest, error) {
	m := &manifest{}
	if err := decode(raw, m.fields); err != nil {
		return nil, err
	}
	m.Size = sizeOf(m.segments)
	return m, m.validate()
}

// validate checks that the segments cover the offsets from Start to End.
func (m *manifest) validate() error {
	next := m.Start
	for i, s := range m.segments {
		overlaps := i > 0 && s.base < next // the first segment may begin below Start
		if s.base > next || overlaps || s.next <= next || s.size < record.HeaderSize {
			return fmt.Errorf("%w: a segment of %d bytes with offsets %d to %d follows offset %d", ErrCorrupt, s.size, s.base, s.next, next)
		}
		next = s.next
	}
	if m.Start < 0 || next != m.End {
		return fmt.Errorf("%w: the log has offsets %d to %d, but its segments end at %d", ErrCorrupt, m.Start, m.End, next)
	}
	return nil
}

func readManifest(ctx context.Context, bucket object.Bucket, name string) (m *manifest, err error) {
	raw, err := object.Read(ctx, bucket, name)
	if err == nil {
		m, err = decodeManifest(raw)
	}
	if err != nil {
		return nil, fmt.Errorf("read manifest %s: %w", name, err)
	}
	m.name = name
	return m, nil
}

// Inspect reads a manifest and returns the state and the segments that it describes.
func Inspect(ctx context.Context, bucket object.Bucket, manifest Name) (State, map[Name]bool, error) {
	m, err := readManifest(ctx, bucket, manifest.String())
	if err != nil {
		return State{}, nil, err
	}
	names := make(map[Name]bool, len(m.segments))
	for _, s := range m.segments {
		names[Name{Log: manifest.Log, id: s.id}] = true
	}
	return m.State, names, nil
}

// from returns the segments that end after offset.
func (m *manifest) from(offset int64) []segment {
	return m.segments[sort.Search(len(m.segments), func(i int) bool { return m.segments[i].next > offset }):]
}

func (m *manifest) contains(s segment) bool {
	rest := m.from(s.base)
	return len(rest) > 0 && rest[0].id == s.id
}

// maxTimestampOf returns the largest timestamp of the records of b.
func (m *manifest) maxTimestampOf(b record.Batch) int64 {
	if int64(b.LeaderEpoch()) < m.validatedEpoch && b.Codec() != record.None {
		return max(b.MaxTimestamp(), storage.NewestIn(b, 0).Timestamp)
	}
	return b.MaxTimestamp()
}

// orLastWrite returns ts, or the time of the last write if the records have no timestamp.
func (s segment) orLastWrite(ts int64) int64 {
	if ts < 0 {
		return s.lastWrite
	}
	return ts
}

func sizeOf(segments []segment) (size int64) {
	for _, s := range segments {
		size += s.size
	}
	return size
}
