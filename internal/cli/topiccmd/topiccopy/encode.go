package topiccopy

import (
	"context"
	"encoding/binary"
	"math"

	"kaasd/internal/codec/record"
)

// maxRequestBatches bounds the small batches of a queue that share a request.
const maxRequestBatches = 1000

// encoder joins the records of a partition into batches, each with the codec of its first record.
//
// If offsets are kept, a gap belongs to the batch of the record after it. A fetch from within the
// gap then returns a record, which every client handles. Only the last gap follows its record.
type encoder struct {
	c    *Copy
	p    *partition
	send func([]record.Batch) error // returns once the request before this one is no longer in use
	err  error                      // of send

	builder *record.Builder // for the offsets from base to p.end
	codec   record.Codec
	base    int64
	origin  int64 // base offset of the source's batch with the latest record

	request        []record.Batch
	requestBytes   int
	sending, spare record.Batch
}

// encode passes the remaining records to requests, which must have no buffer.
func (c *Copy) encode(ctx context.Context, p *partition, requests chan<- []record.Batch) error {
	reported := p.next
	e := encoder{c: c, p: p, builder: record.NewBuilder(record.None), base: p.end}
	e.send = func(batches []record.Batch) error {
		c.progress.advance(p.topic.Target, p.next-reported)
		reported = p.next
		select {
		case requests <- batches:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	err := readRecords(ctx, c.Source, &p.source, max(p.next, p.source.Start), p.topic.sourceCleanup.compacts, e.add)
	if err != nil {
		return err
	}
	e.skipDeleted()
	if c.KeepOffsets {
		e.stretchToEnd()
	}
	p.mapPositions(math.MaxInt64)
	for _, at := range p.positions {
		at.target = min(at.target, p.end)
	}
	e.endBatch()
	e.endRequest()
	return e.err
}

func (e *encoder) add(r record.Record, origin record.Batch) error {
	p := e.p
	e.skipDeleted()
	// Producers leave a batch uncompressed if that is smaller. Such batches join their
	// neighbors, or each would need a request of its own.
	newCodec := e.codec == record.None && origin.Codec() != record.None
	// A share consumer acquires whole batches, and would not finish a larger one before its locks expire.
	newJobs := p.topic.queue && origin.BaseOffset() != e.origin
	if newCodec || newJobs || e.builder.Len()+maxEncodedSize(r) > p.topic.batchBytes {
		e.codec = origin.Codec()
		e.endBatch()
	}
	e.origin = origin.BaseOffset()
	if e.c.KeepOffsets && r.Offset > p.end {
		e.noteGap()
	}
	if e.c.KeepOffsets {
		e.skipTo(r.Offset)
	}
	e.builder.Add(r.Timestamp, r.Key, r.Value, r.Headers...)
	p.take(r.Offset)
	p.hasRecords = true
	r.Offset = p.end - 1
	p.taken.add(r)
	return e.err
}

func maxEncodedSize(r record.Record) int {
	size := 1 + binary.MaxVarintLen64 + 5*binary.MaxVarintLen32 + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += 2*binary.MaxVarintLen32 + len(h.Key) + len(h.Value)
	}
	return size
}

// skipDeleted moves to the start of the source.
func (e *encoder) skipDeleted() {
	p := e.p
	start := min(p.source.Start, p.source.Stable)
	if p.next < start {
		e.c.Notef("note: the source has deleted the offsets %d to %d of %s before they were copied", p.next, start-1, p.source)
		p.next = start
	}
	if e.c.KeepOffsets && e.startsAt(start) {
		e.fill(start)
	}
}

// startsAt reports whether the run will raise the target's start to an offset, which hides the
// empty batches below it.
func (e *encoder) startsAt(offset int64) bool {
	return offset <= e.p.source.Start && (!e.p.hasRecords || e.p.isPurged())
}

// noteGap has the keys compared afterwards if the source can have dropped a tombstone since Plan.
func (e *encoder) noteGap() {
	e.p.suspect = e.p.suspect || e.c.mayHaveDroppedTombstones(e.p)
}

// skipTo prepares the batch for a record at an offset.
func (e *encoder) skipTo(offset int64) {
	if offset-e.base >= record.MaxSpan {
		e.endBatch()
	}
	if offset-e.base >= record.MaxSpan {
		e.fill(offset)
	}
	e.builder.Skip(int32(offset - e.p.end))
	e.p.end = offset
}

// stretchToEnd covers the gap after the last record. That record gets an uncompressed batch,
// because kafka-go would fetch a compressed one that ends in a gap again and again.
func (e *encoder) stretchToEnd() {
	p := e.p
	if p.end >= p.source.Stable {
		return
	}
	e.noteGap()
	if e.builder.Len() > 0 && e.builder.Len() <= p.topic.batchBytes && e.codec != record.None {
		b, last := e.builder.Batch(), p.end-1
		b.Stamp(e.base, -1)
		e.builder.Reset(e.codec)
		p.end = e.base
		for r := range b.Records() { // the builder's own batch is valid
			if r.Offset == last {
				e.codec = record.None
				e.endBatch()
			}
			e.skipTo(r.Offset)
			e.builder.Add(r.Timestamp, r.Key, r.Value, r.Headers...)
			p.end++
		}
	}
	if e.builder.Len() > 0 {
		end := min(p.source.Stable, e.base+record.MaxSpan)
		e.builder.Skip(int32(end - p.end))
		p.end = end
	}
	e.fill(p.source.Stable)
}

// fill covers the offsets up to end with batches that have no records.
func (e *encoder) fill(end int64) {
	p := e.p
	if p.end >= end {
		return
	}
	if !e.startsAt(end) {
		e.c.Notef("note: the offsets %d to %d of %s become an empty batch, at which kafka-go can repeat records or panic",
			p.end, end-1, p.target)
	}
	e.endBatch()
	for p.end < end {
		span := min(end-p.end, record.MaxSpan)
		p.end += span
		e.queue(record.Placeholder(int32(span)))
	}
}

// endBatch queues the batch if it has records, and begins one with e.codec.
func (e *encoder) endBatch() {
	defer e.builder.Reset(e.codec)
	if e.builder.Len() == 0 {
		return
	}
	if by := e.p.producer; !e.c.namesOffsets {
		e.builder.Producer(by.id, by.epoch, by.sequence)
	}
	b := e.builder.BatchIn(e.spare)
	e.spare = nil
	e.p.producer = producerAfter(b)
	e.queue(b)
	if !e.p.topic.queue || len(e.request) >= maxRequestBatches || e.requestBytes >= maxBatchBytes/2 {
		e.endRequest()
	}
}

// queue adds the batch that ends at p.end to the request.
func (e *encoder) queue(b record.Batch) {
	b.Stamp(e.base, -1)
	e.base = e.p.end
	e.request = append(e.request, b)
	e.requestBytes += len(b)
}

func (e *encoder) endRequest() {
	if len(e.request) > 0 && e.err == nil {
		e.err = e.send(e.request)
		if e.err == nil {
			e.sending, e.spare = e.request[0], e.sending
		}
	}
	e.request = nil
	e.requestBytes = 0
}
