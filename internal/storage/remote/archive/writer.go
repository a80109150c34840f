package archive

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
	"kaasd/internal/storage/object"
)

// segmentWriter indexes batches that are stored locally and uploads them as a segment.
type segmentWriter struct {
	segment
	index index
	data  io.ReaderAt
	pos   int64 // of the first batch in data
}

func (l *Log) newSegment(base int64, data io.ReaderAt, pos int64) *segmentWriter {
	s := segment{id: l.newObjectID(), base: base, next: base, maxTimestamp: -1, firstAborted: math.MaxInt64}
	return &segmentWriter{segment: s, data: data, pos: pos}
}

// add records the next batch of w.data.
func (w *segmentWriter) add(b record.Batch, maxTimestamp int64) error {
	overlaps := w.size > 0 && b.BaseOffset() < w.next
	if b.NextOffset() <= w.next || overlaps {
		return fmt.Errorf("%w: a batch at offset %d follows offset %d", ErrCorrupt, b.BaseOffset(), w.next)
	}
	if w.size == 0 {
		w.firstTimestamp = maxTimestamp
	}
	w.index.add(b, w.size, maxTimestamp)
	w.size += b.Size()
	w.next = b.NextOffset()
	w.maxTimestamp = max(w.maxTimestamp, maxTimestamp)
	w.checksum = w.index.blocks[0].checksum
	return nil
}

// setAborted records those of txns whose marker has been added.
func (w *segmentWriter) setAborted(txns []storage.AbortedTxn) {
	txns = endingFrom(txns, w.base)
	w.index.aborted = txns[:len(txns)-len(endingFrom(txns, w.next))]
	for _, txn := range w.index.aborted {
		w.firstAborted = min(w.firstAborted, txn.FirstOffset)
	}
}

func (w *segmentWriter) upload(ctx context.Context, bucket object.Bucket, name string) error {
	var sum object.Checksum
	for _, b := range w.index.blocks {
		sum = sum.Join(object.Checksum(b.checksum), b.size)
	}
	index := encode(w.index.fields)
	content := segmentContent{io.NewSectionReader(w.data, w.pos, w.size), bytes.NewReader(index), sum.Add(index)}
	return bucket.Put(ctx, name, content, w.size+content.index.Size())
}

// segmentContent concatenates the parts of a segment.
type segmentContent struct {
	batches *io.SectionReader
	index   *bytes.Reader
	sum     object.Checksum
}

// Checksum implements object.Checksummer.
func (c segmentContent) Checksum() object.Checksum { return c.sum }

func (c segmentContent) ReadAt(p []byte, pos int64) (int, error) {
	n, err := c.batches.ReadAt(p, pos)
	indexPos := pos + int64(n) - c.batches.Size()
	if n == len(p) {
		return n, nil
	}
	if indexPos < 0 {
		return n, fmt.Errorf("read local batches: %w", err)
	}
	more, err := c.index.ReadAt(p[n:], indexPos)
	return n + more, err
}
