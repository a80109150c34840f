package topiccopy

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"math"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/cli/client"
	"kaasd/internal/codec/record"
)

var seed = maphash.MakeSeed()

// checksum covers a sequence of records: their order, and all but their offsets.
type checksum struct {
	records int64
	sum     uint64
}

func (c *checksum) add(r record.Record) {
	field := func(b []byte) uint64 {
		if b == nil {
			return 0
		}
		return maphash.Bytes(seed, b)
	}
	c.records++
	c.sum = maphash.Comparable(seed, [...]uint64{c.sum, uint64(r.Timestamp), field(r.Key), field(r.Value)})
	for _, h := range r.Headers {
		c.sum = maphash.Comparable(seed, [...]uint64{c.sum, maphash.String(seed, h.Key), field(h.Value)})
	}
}

// position is a group's offset in one partition.
type position struct {
	source int64
	target int64 // -1 until it is known
}

// partition is the copy of one partition.
type partition struct {
	topic          *Topic
	source, target client.Partition

	next     int64       // offset in the source at which to continue
	taken    checksum    // of the source's records below next
	verified checksum    // of the target's first records
	unmapped []*position // not below next, in ascending order
}

// end returns the offset that the next record gets in the target.
func (p *partition) end() int64 { return p.target.Start + p.taken.records }

// take counts the next record of the source as copied.
func (p *partition) take(r record.Record) {
	p.mapPositions(r.Offset)
	p.taken.add(r)
	p.next = r.Offset + 1
}

// mapPositions moves the positions up to an offset of the source to the next record.
func (p *partition) mapPositions(through int64) {
	for len(p.unmapped) > 0 && p.unmapped[0].source <= through {
		p.unmapped[0].target = p.end()
		p.unmapped = p.unmapped[1:]
	}
}

// readTarget extends p.verified up to an offset.
func (c *Copy) readTarget(ctx context.Context, p *partition, end int64) error {
	target := p.target
	target.Stable = end
	return readRecords(ctx, Live{c.Target}, target, target.Start+p.verified.records, func(r record.Record, _ record.Codec) error {
		p.verified.add(r)
		if p.verified.records%progressRecords == 0 {
			c.progress.advance(p.topic.Target, progressRecords)
		}
		return nil
	})
}

// matchPrefix takes the records that the target already has, or fails if it has others.
func (c *Copy) matchPrefix(ctx context.Context, p *partition) error {
	existing := p.target.End - p.target.Start
	if existing == 0 {
		return nil
	}
	other := fmt.Errorf("%s has records that are not the first ones of the source (%s)", p.target, useAnotherName)
	if existing > p.source.Stable-p.source.Start {
		return other
	}
	if err := c.readTarget(ctx, p, p.target.Stable); err != nil {
		return err
	}
	err := readRecords(ctx, c.Source, p.source, p.next, func(r record.Record, _ record.Codec) error {
		p.take(r)
		if p.taken.records == existing {
			return errEnough
		}
		return nil
	})
	if err == nil && (p.taken != p.verified || p.taken.records != existing) {
		return other
	}
	return err
}

// copyRecords appends the remaining records. It encodes one batch while it sends the previous.
func (c *Copy) copyRecords(ctx context.Context, p *partition) error {
	tasks, ctx := errgroup.WithContext(ctx)
	batches := make(chan record.Batch)
	target := p.target
	want := p.end()
	tasks.Go(func() error {
		for b := range batches {
			offset, err := c.Target.Append(ctx, &target, b)
			if err != nil {
				return err
			}
			if offset != want {
				return conflict{fmt.Errorf("another producer has written to %s during the copy (%s)", target, useAnotherName)}
			}
			want += int64(b.Count())
		}
		return nil
	})
	tasks.Go(func() error {
		defer close(batches)
		return c.encode(ctx, p, batches)
	})
	return tasks.Wait()
}

// encode joins the remaining records into batches, each with the codec of its first record.
func (c *Copy) encode(ctx context.Context, p *partition, batches chan<- record.Batch) error {
	var codec record.Codec
	var sequence int32
	builder := record.NewBuilder(codec)
	reported := p.next
	// The channel has no buffer, so once it has taken a batch, the one before is no longer in use.
	var sending, spare record.Batch
	flush := func() error {
		if builder.Len() == 0 {
			return nil
		}
		b := builder.Producer(c.producer.ID, c.producer.Epoch, sequence).BatchIn(spare)
		sending, spare = b, sending
		sequence = (b.LastSequence() + 1) & math.MaxInt32
		c.progress.advance(p.topic.Target, p.next-reported)
		reported = p.next
		select {
		case batches <- b:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	err := readRecords(ctx, c.Source, p.source, p.next, func(r record.Record, stored record.Codec) error {
		// Producers leave a batch uncompressed if that is smaller. Such batches join their
		// neighbors, or each would need a request of its own.
		newCodec := codec == record.None && stored != record.None
		if newCodec || builder.Len()+maxEncodedSize(r) > p.topic.batchBytes {
			if err := flush(); err != nil {
				return err
			}
			codec = stored
			builder.Reset(codec)
		}
		builder.Add(r.Timestamp, r.Key, r.Value, r.Headers...)
		p.take(r)
		return nil
	})
	if err != nil {
		return err
	}
	p.mapPositions(math.MaxInt64)
	return flush()
}

func maxEncodedSize(r record.Record) int {
	size := 1 + binary.MaxVarintLen64 + 5*binary.MaxVarintLen32 + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += 2*binary.MaxVarintLen32 + len(h.Key) + len(h.Value)
	}
	return size
}

// verify reads back what copyRecords has appended.
func (c *Copy) verify(ctx context.Context, p *partition) error {
	if err := c.readTarget(ctx, p, p.end()); err != nil {
		return err
	}
	if p.verified != p.taken {
		return conflict{fmt.Errorf("the %d records in %s differ from the %d that were copied, as after a change of its configs (%s)",
			p.verified.records, p.target, p.taken.records, useAnotherName)}
	}
	return nil
}
