package topiccopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/cli/client"
	"kaasd/internal/codec/record"
)

// maxLateBatches is how often a partition gives way to the batches of earlier runs.
const maxLateBatches = 10

// position is a group's offset in one partition.
type position struct {
	source int64
	target int64 // -1 until it is known
}

// place is how far a partition is copied.
type place struct {
	next     int64       // offset in the source at which to continue
	end      int64       // the same in the target
	unmapped []*position // not below next
}

// take counts the source's record at an offset as the next one of the target.
func (p *place) take(offset int64) {
	p.mapPositions(offset)
	p.next = offset + 1
	p.end++
}

// mapPositions moves the positions up to an offset of the source to the next record.
func (p *place) mapPositions(through int64) {
	for len(p.unmapped) > 0 && p.unmapped[0].source <= through {
		p.unmapped[0].target = p.end
		p.unmapped = p.unmapped[1:]
	}
}

// partition is the copy of one partition.
type partition struct {
	topic          *Topic
	source, target client.Partition
	positions      []*position // in ascending order
	conflict       error       // of Plan

	place
	resumed  int64    // the target's end at the last match
	taken    checksum // of the records from there on
	appended int64    // records, in this run
	producer producer // unless the batches name their offsets

	verifiedBytes int64 // of the target's batches from resumed on
	overtaken     bool  // by a late batch, so resumed has moved since Plan

	surplus      surplus
	notedSurplus int64 // the end of the surplus that a note has named
	hasReplaced  bool  // the target is known to have records that the source's compaction has removed
	sourceBytes  int64 // 0 if it is unknown

	// These apply if offsets are kept.
	current    time.Time // the source has dropped no tombstone from before then that the target needs
	suspect    bool      // a gap that this run has copied can hide a tombstone
	unverified bool      // the source has none of the target's records, so they must stay
	hasRecords bool      // the target has one below end
}

// copyRecords appends the remaining records.
func (c *Copy) copyRecords(ctx context.Context, p *partition) error {
	if p.current.IsZero() {
		p.current = time.Now()
	}
	for range maxLateBatches {
		err := c.transfer(ctx, p)
		if !errors.Is(err, errOvertaken) {
			return err
		}
		p.overtaken = true
		p.target, err = Live{c.Target}.current(ctx, p.target)
		if err != nil {
			return err
		}
		err = c.match(ctx, p)
		if isConflict(err) {
			return conflict{fmt.Errorf("an earlier run or another producer has written to %s during the copy: %w", p.target, err)}
		}
		if err != nil {
			return err
		}
	}
	return fmt.Errorf("another copy is writing to %s (stop it)", p.target)
}

// transfer encodes the batches of one request while it sends the previous one.
func (c *Copy) transfer(ctx context.Context, p *partition) error {
	tasks, ctx := errgroup.WithContext(ctx)
	requests := make(chan []record.Batch)
	target := p.target
	tasks.Go(func() error {
		for batches := range requests {
			if err := c.send(ctx, &target, batches); err != nil {
				return err
			}
			for _, b := range batches {
				p.appended += int64(b.Count())
			}
		}
		return nil
	})
	tasks.Go(func() error {
		defer close(requests)
		return c.encode(ctx, p, requests)
	})
	return tasks.Wait()
}

// verify reads back what copyRecords has appended.
func (c *Copy) verify(ctx context.Context, p *partition) error {
	p.target.Stable, p.target.End = p.end, p.end
	var stored checksum
	var batchEnd int64
	err := readRecords(ctx, Live{c.Target}, &p.target, p.resumed, false, func(r record.Record, b record.Batch) error {
		if r.Offset >= batchEnd {
			batchEnd = b.NextOffset()
			p.verifiedBytes += b.Size()
		}
		stored.add(r)
		if stored.records%progressRecords == 0 {
			c.progress.advance(p.topic.Target, progressRecords)
		}
		return nil
	})
	switch {
	case err != nil:
		return err
	case stored != p.taken:
		return conflict{fmt.Errorf("the %d new records in %s differ from the %d that were copied, as after a change of its configs (%s)",
			stored.records, p.target, p.taken.records, useAnotherName)}
	case p.suspect:
		return c.compareOffsets(ctx, p, 0)
	case !c.namesOffsets && p.topic.unfinished:
		return c.checkNotRepeated(ctx, p)
	}
	return nil
}

// checkNotRepeated fails if the target's first record follows the copy once more. A killed run that
// had stored nothing leaves no producer ID to continue, so the broker cannot reject its late batch.
func (c *Copy) checkNotRepeated(ctx context.Context, p *partition) error {
	target := Live{c.Target}
	now, err := target.current(ctx, p.target)
	if err != nil || now.End == p.end {
		return err
	}
	first := newReader(ctx, target, &p.target, 0, false)
	defer first.stop()
	extra := newReader(ctx, target, &now, p.end, false)
	defer extra.stop()
	if first.ok && extra.ok && first.sum == extra.sum {
		return conflict{fmt.Errorf("a late batch of an earlier run has repeated records at offset %d of %s (%s)",
			p.end, p.target, useAnotherName)}
	}
	return cmp.Or(first.err, extra.err)
}
