package topiccopy

import (
	"context"
	"fmt"
	"regexp"
	"time"
)

// tailOffsets is the least that a run compares of a target that keeps its offsets.
const tailOffsets = 256

// repartitionTopic matches the topics that Kafka Streams trims as soon as it has processed them.
var repartitionTopic = regexp.MustCompile(`-repartition$|(?i:-subscription-(registration|response)(-\d+)?-topic)$`)

func (t *Topic) isRepartition() bool {
	return repartitionTopic.MatchString(t.Source) && repartitionTopic.MatchString(t.Target)
}

// isPurged reports whether the run trims the target to the source's start, even if that deletes records.
func (p *partition) isPurged() bool { return p.topic.isRepartition() && !p.unverified }

func (p *partition) errDiffers(offset int64) error {
	return conflict{fmt.Errorf("%s differs from the source at offset %d, so it is no copy with the same offsets (%s)",
		p.target, offset, useAnotherName)}
}

// matchOffsets continues at the end of a target whose tail is the source's. Its cost does not grow
// with the target, unless the source is a backup or may have dropped a tombstone.
func (c *Copy) matchOffsets(ctx context.Context, p *partition) error {
	p.end = p.target.End
	p.unmapped = nil
	for _, at := range p.positions {
		at.target = at.source
	}
	if p.end == 0 {
		return nil
	}
	p.next = p.end
	if p.end > p.source.Stable {
		return conflict{fmt.Errorf("%s ends at offset %d, and its source at %d (%s)", p.target, p.end, p.source.Stable, useAnotherName)}
	}
	if err := c.checkRestorable(ctx, p); err != nil {
		return err
	}
	from, last, err := c.findTail(ctx, p)
	p.hasRecords = last != nil
	switch {
	case err != nil:
		return err
	case last == nil:
		return c.matchEmptied(ctx, p)
	case last.offset < p.source.Start && p.topic.isRepartition() && !last.producer.known:
		return nil // Streams itself would have written that record with a producer ID
	case last.offset < p.source.Start && p.end == p.source.Stable:
		p.unverified = true
		return c.compareOffsets(ctx, p, 0)
	case last.offset < p.source.Start:
		return p.errUncertain("the source has dropped all of its records, so none can be compared")
	}
	p.current = time.UnixMilli(min(last.timestamp, time.Now().UnixMilli()))
	if !c.isLive() {
		// The target can have lost records before its tail, as by a wrong cleanup.policy.
		return c.compareOffsets(ctx, p, 0)
	}
	if c.mayHaveDroppedTombstones(p) {
		rest := newReader(ctx, c.Source, &p.source, p.end, false)
		defer rest.stop()
		gap := p.end
		for ; rest.ok && rest.offset == gap; rest.next() {
			gap++
		}
		if rest.err != nil {
			return rest.err
		}
		if gap < p.source.Stable {
			c.Notef("note: the gap at offset %d of %s could hide a tombstone, so all keys are compared", gap, p.source)
			from = 0
		}
	}
	return c.compareOffsets(ctx, p, min(from, p.resumed))
}

// mayHaveDroppedTombstones reports whether a tombstone that a live source got after p.current can be gone.
func (c *Copy) mayHaveDroppedTombstones(p *partition) bool {
	source := p.topic.sourceCleanup
	return c.isLive() && source.compacts && time.Since(p.current).Milliseconds() >= source.tombstoneAge
}

// findTail returns an offset shortly before the target's last record, and that record if there is one.
func (c *Copy) findTail(ctx context.Context, p *partition) (from int64, last *digest, err error) {
	from = p.target.End
	for span := int64(tailOffsets); from > p.target.Start && last == nil && err == nil; span *= 2 {
		from = p.target.End - span
		r := newReader(ctx, Live{c.Target}, &p.target, from, false)
		for ; r.ok; r.next() {
			last = &r.digest
		}
		err = r.err
		r.stop()
	}
	return from, last, err
}

// matchEmptied accepts a target without records if it would have deleted those that the source
// has below its end.
func (c *Copy) matchEmptied(ctx context.Context, p *partition) error {
	if c.isLive() { // checkRestorable has the rule for a backup
		missing, err := c.findMissing(ctx, p)
		if err != nil {
			return err
		}
		if missing >= 0 {
			return p.errDiffers(missing)
		}
	}
	return c.compareOffsets(ctx, p, 0)
}

// compareOffsets fails unless both sides have the same records from an offset to the target's end,
// except those that retention has deleted or a later record has replaced.
func (c *Copy) compareOffsets(ctx context.Context, p *partition, from int64) error {
	return c.readBoth(ctx, p, max(from, p.source.Start, p.target.Start), func(source, target *reader) error {
		onlySource, onlyTarget := keySet{}, keySet{}
		for target.ok || (source.ok && source.offset < p.target.End) {
			switch {
			case !source.ok || (target.ok && target.offset < source.offset):
				// The batches of a copy have no producer ID, and those of most applications have one.
				replaced := p.topic.sourceCleanup.compacts && !target.producer.known
				if target.offset >= p.source.Start {
					if !replaced {
						return p.errDiffers(target.offset)
					}
					onlyTarget.add(target.digest)
				}
				delete(onlySource, target.key)
				target.next()
			case !target.ok || source.offset < target.offset:
				if source.offset >= p.target.Start {
					if !p.topic.targetCleanup.compacts {
						return p.errDiffers(source.offset)
					}
					onlySource.add(source.digest)
				}
				delete(onlyTarget, source.key)
				source.next()
			case source.sum != target.sum:
				return p.errDiffers(source.offset)
			default:
				delete(onlySource, source.key)
				delete(onlyTarget, source.key)
				source.next()
				target.next()
			}
		}
		for ; source.ok && len(onlyTarget) > 0; source.next() {
			delete(onlyTarget, source.key)
		}
		if len(onlyTarget) > 0 {
			return p.errDeletedKeys(onlyTarget)
		}
		if len(onlySource) > 0 {
			return conflict{fmt.Errorf("%s lacks keys that the source has below offset %d (%s)", p.target, p.target.End, useAnotherName)}
		}
		return nil
	})
}
