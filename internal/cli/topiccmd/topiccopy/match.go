package topiccopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
)

const (
	// maxPlaces bounds the equal records of a target that matchLog tells apart.
	maxPlaces = 1 << 20
	// maxListedPartitions keeps a command within the length of a line of an error.
	maxListedPartitions = 32
)

func isConflict(err error) bool {
	_, is := errors.AsType[conflict](err)
	return is
}

func (p *partition) errForeign() error {
	return conflict{fmt.Errorf("%s has records that are not the first ones of the source (%s)", p.target, useAnotherName)}
}

// uncertain is a conflict that emptying the partition resolves.
type uncertain struct {
	partition client.Partition
	why       string
}

func (p *partition) errUncertain(why string) error { return conflict{uncertain{p.target, why}} }

func (u uncertain) Error() string { return joinUncertain([]uncertain{u}).Error() }

// joinUncertain reports partitions of one topic, with one command for all of them.
func joinUncertain(all []uncertain) error {
	var names, reasons, indexes []string
	for _, u := range all {
		names = append(names, u.partition.String())
		indexes = append(indexes, fmt.Sprint(u.partition.Index))
		if !slices.Contains(reasons, u.why) {
			reasons = append(reasons, u.why)
		}
	}
	errs := []error{fmt.Errorf("cannot tell where to continue in %s: %s", output.Some(names), strings.Join(reasons, ", or "))}
	for some := range slices.Chunk(indexes, maxListedPartitions) {
		errs = append(errs, fmt.Errorf("if the target holds only an earlier copy, and you can do without the records that the source "+
			"has deleted, run: kaasd topic trim %s --partition %s --to latest", all[0].partition.Topic, strings.Join(some, ",")))
	}
	return errors.Join(errs...)
}

func (p *partition) errDeletedKeys(keys keySet) error {
	return conflict{fmt.Errorf("%s has keys that the source lacks (%d or more): it is no copy of this source, or the source has "+
		"dropped their tombstones after its delete.retention.ms (%s)", p.target, len(keys), useAnotherName)}
}

// matchAll matches each partition, and names all that cannot continue.
func (c *Copy) matchAll(ctx context.Context) error {
	existing := func(p *partition) int64 { return p.target.End - p.target.Start }
	err := c.eachPartition(ctx, "checking the target", parallelChecks, existing, func(ctx context.Context, p *partition) error {
		defer c.progress.advance(p.topic.Target, existing(p))
		p.resumed = p.target.End
		err := c.match(ctx, p)
		if isConflict(err) {
			p.conflict = err
			return nil
		}
		if err != nil {
			return err
		}
		return c.findSurplus(ctx, p)
	})
	var conflicts []error
	for _, t := range c.Topics {
		conflicts = append(conflicts, t.conflicts()...)
	}
	for _, p := range c.partitions {
		if !c.KeepOffsets {
			p.topic.Present += existing(p)
		}
	}
	return cmp.Or(err, exit.Join(exit.Failed, conflicts))
}

// conflicts returns those that matchAll has found.
func (t *Topic) conflicts() (errs []error) {
	var toEmpty []uncertain
	for _, p := range t.partitions {
		if u, ok := errors.AsType[uncertain](p.conflict); ok {
			toEmpty = append(toEmpty, u)
		} else if p.conflict != nil {
			errs = append(errs, p.conflict)
		}
	}
	if len(toEmpty) > 0 {
		errs = append(errs, joinUncertain(toEmpty))
	}
	return errs
}

// match moves p.place past the records that the target has, or fails with a conflict.
func (c *Copy) match(ctx context.Context, p *partition) (err error) {
	for {
		start := p.source.Start
		p.place = place{next: start, end: p.target.Start, unmapped: p.positions}
		switch {
		case p.target.Stable < p.target.End:
			return p.errForeign()
		case c.KeepOffsets:
			err = c.matchOffsets(ctx, p)
		case p.target.Start < p.target.End:
			err = c.matchContents(ctx, p)
		}
		// If retention has overtaken the comparison, the source's records were not consecutive.
		if p.source.Start == start {
			p.resumed = p.end
			p.taken = checksum{}
			return err
		}
	}
}

// readBoth passes readers of the source and the target to compare. A failed read outranks its result.
func (c *Copy) readBoth(ctx context.Context, p *partition, from int64, compare func(source, target *reader) error) error {
	source := newReader(ctx, c.Source, &p.source, from, p.topic.sourceCleanup.compacts)
	defer source.stop()
	target := newReader(ctx, Live{c.Target}, &p.target, from, false)
	defer target.stop()
	err := compare(source, target)
	return cmp.Or(source.err, target.err, err)
}

// matchContents matches a target that has its own offsets.
func (c *Copy) matchContents(ctx context.Context, p *partition) error {
	return c.readBoth(ctx, p, 0, func(source, target *reader) (err error) {
		if p.topic.sourceCleanup.compacts {
			err = p.matchTable(source, target)
		} else {
			err = c.matchLog(p, source, target)
		}
		p.producer = target.producer
		if err == nil && p.end != p.target.End { // the target has gaps
			return p.errForeign()
		}
		return err
	})
}

// matchLog finds the end of the target with which the source begins. The source has dropped the
// target's records before that.
func (c *Copy) matchLog(p *partition, source, target *reader) error {
	var count, longest int64
	var whole uint64
	before := map[int64]uint64{} // by each index at which the source may begin, the value of the earlier records
	for ; target.ok; target.next() {
		if source.ok && target.sum == source.sum && count <= p.source.Start && len(before) < maxPlaces {
			before[count] = whole
		}
		if len(before) > 0 {
			longest++
		}
		whole = mulAdd(whole, rollingBase, target.sum)
		count++
	}
	if len(before) == 0 {
		return c.matchDropped(p, source, target.digest, count)
	}
	// If the target ends within a run of equal records, it may also end before the source begins.
	ambiguous := len(before) == maxPlaces || (len(before) > 1 && target.timestamp == source.timestamp)
	var found place
	var overlap int64
	value, shift := uint64(0), uint64(1)
	for n := int64(1); source.ok; source.next() {
		p.take(source.offset)
		value = mulAdd(value, rollingBase, source.sum)
		shift = mulAdd(shift, rollingBase, 0)
		if earlier, ok := before[count-n]; ok && mulAdd(earlier, shift, value) == whole {
			ambiguous = ambiguous || overlap > 0
			found, overlap = p.place, n
		}
		if n == longest {
			break
		}
		n++
	}
	mayHaveDropped := overlap < count || (c.isLive() && p.topic.unfinished)
	switch {
	case overlap == 0:
		return p.errForeign()
	case ambiguous && mayHaveDropped:
		return p.errUncertain("the source has dropped its first records, and equal records fit in several places")
	}
	p.place = found
	p.end += count - overlap
	p.surplus = surplus{p.target.Start, p.target.Start + count - overlap}
	for _, at := range p.positions {
		at.target += count - overlap
	}
	for _, at := range p.unmapped {
		at.target = -1
	}
	return nil
}

// matchDropped accepts an unfinished copy if the source has dropped all of its records.
func (c *Copy) matchDropped(p *partition, source *reader, last digest, count int64) error {
	if !p.topic.unfinished || count > p.source.Start {
		return p.errForeign()
	}
	// A target that has lost its own first records may have had this one.
	follows := source.timestamp > last.timestamp || (source.timestamp == last.timestamp && p.target.Start == 0)
	if source.ok && !follows {
		return p.errUncertain("it lacks the source's first record, but does not end with an older one")
	}
	c.Notef("note: the source has dropped all records of %s, so the copy continues at the source's offset %d", p.target, p.source.Start)
	p.end += count
	p.surplus = surplus{p.target.Start, p.end}
	return nil
}

// matchTable pairs the records of a compacted source with those of the target, in order. The
// first one that the target lacks is new.
func (p *partition) matchTable(source, target *reader) error {
	onlyTarget := keySet{}
	var paired, skipped, previous int64 // skipped counts the target's records since the source's offset previous
	for target.ok {
		if !source.ok || source.sum != target.sum {
			if paired > 0 || p.source.Start == 0 {
				onlyTarget.add(target.digest)
			} else { // retention may have deleted it
				p.surplus = surplus{p.target.Start, target.offset + 1}
			}
			p.hasReplaced = true
			skipped++
			p.end++
		} else if source.offset-previous < skipped {
			return p.errForeign()
		} else {
			delete(onlyTarget, source.key)
			p.take(source.offset)
			paired++
			skipped = 0
			previous = p.next
			source.next()
		}
		target.next()
	}
	gapEnd := p.source.Stable
	if source.ok {
		gapEnd = source.offset
	}
	// A last record that the source lacks must be known to be a copy, and fit into the source's gap.
	copied := p.topic.unfinished && (paired > 0 || p.target.Start == 0)
	if skipped > 0 && (!copied || gapEnd-previous < skipped) {
		return p.errForeign()
	}
	for ; source.ok && len(onlyTarget) > 0; source.next() {
		delete(onlyTarget, source.key)
	}
	if len(onlyTarget) > 0 {
		return p.errDeletedKeys(onlyTarget)
	}
	return nil
}
