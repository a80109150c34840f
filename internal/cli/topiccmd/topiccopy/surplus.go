package topiccopy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
)

// surplus is the offsets [from, to) of a target, which has records there that the source has
// deleted. They can be a team's history or a restore, so only the target's retention deletes them.
type surplus struct{ from, to int64 }

func (s surplus) exists() bool { return s.from < s.to }

// findSurplus sets p.surplus if offsets are kept. Otherwise match has done that.
func (c *Copy) findSurplus(ctx context.Context, p *partition) error {
	if !c.KeepOffsets || p.isPurged() {
		return nil
	}
	deleted := p.target
	deleted.Stable = min(p.source.Start, p.target.Stable)
	r := newReader(ctx, Live{c.Target}, &deleted, 0, false)
	defer r.stop()
	p.surplus = surplus{}
	if r.ok {
		p.surplus = surplus{r.offset, deleted.Stable}
	}
	return r.err
}

// noteSurplus names each surplus that has grown since the last call, and the groups that will read it.
func (c *Copy) noteSurplus(ctx context.Context) {
	var groups map[string]client.Offsets
	for _, p := range c.partitions {
		if !p.surplus.exists() || p.surplus.to <= p.notedSurplus {
			continue
		}
		p.notedSurplus = p.surplus.to
		if groups == nil {
			groups = c.finalOffsets(ctx)
		}
		var readers []string
		for _, name := range slices.Sorted(maps.Keys(groups)) {
			if offset, ok := groups[name][p.target.Key()]; ok && offset < p.surplus.to {
				readers = append(readers, name)
			}
		}
		fact := fmt.Sprintf("%s keeps the offsets %d to %d, which the source has deleted", p.target, p.surplus.from, p.surplus.to-1)
		if len(readers) > 0 {
			fact += "; these groups will read them: " + output.Some(readers)
		}
		remedy := "to delete them too, run"
		if !p.topic.targetCleanup.deletes {
			remedy = "to delete them too, add delete to its cleanup.policy, and run"
		}
		c.Notef("note: %s (%s kaasd topic trim %s --partition %d --to %d)", fact, remedy, p.target.Topic, p.target.Index, p.surplus.to)
	}
}

// finalOffsets returns the offsets that the target's groups have after the run, as far as they are known.
func (c *Copy) finalOffsets(ctx context.Context) map[string]client.Offsets {
	all := map[string]client.Offsets{}
	groups, _ := Live{c.Target}.Groups(ctx) // a login that may not see them can still copy
	for _, g := range groups {
		all[g.Name] = g.Offsets
	}
	for name, m := range c.moves {
		if all[name] == nil {
			all[name] = client.Offsets{}
		}
		for key, at := range m.positions {
			delete(all[name], key)
			if at.target >= 0 {
				all[name][key] = at.target
			}
		}
	}
	return all
}

// checkShortenedRetention fails if a topic's new configs would sooner delete records that only the copy has.
func (c *Copy) checkShortenedRetention(ctx context.Context) error {
	if c.AllowExpired {
		return nil
	}
	var errs []error
	for _, t := range c.Topics {
		kept := t.previousCleanup.configsShortenedBy(t.targetCleanup)
		if len(kept) == 0 {
			continue
		}
		p, err := c.firstWithOwnRecords(ctx, t)
		switch {
		case err != nil:
			return err
		case p == nil:
		case c.forgetsRetention(t):
			errs = append(errs, fmt.Errorf("an interrupted run gave topic %s a longer retention than this one would, and %s has records that "+
				"the source has deleted (%s that run's --config, such as --config %s, or pass --allow-expired)",
				t.Target, p.target, c.keepWith(t), strings.Join(kept, " --config ")))
		case t.unfinished:
			// An unfinished run has replaced the topic's retention, which may well be unchanged.
			c.Notef("warning: %s has records that the source has deleted, and its retention applies to them after this run "+
				"(if an earlier run had --config, repeat it)", p.target)
		default:
			errs = append(errs, fmt.Errorf("this run would shorten the retention of topic %s, but %s has records that the source "+
				"has deleted (%s --config %s, or pass --allow-expired)", t.Target, p.target, c.keepWith(t), strings.Join(kept, " --config ")))
		}
	}
	return exit.Join(exit.Failed, errs)
}

// forgetsRetention reports whether the run leaves out the flags with which an unfinished one kept more than the source.
func (c *Copy) forgetsRetention(t *Topic) bool { return t.keptMore && !c.setsRetention() }

// firstWithOwnRecords returns a partition whose target has records that the source lacks, or nil.
func (c *Copy) firstWithOwnRecords(ctx context.Context, t *Topic) (*partition, error) {
	// A target that compacts would drop the replaced records anyway.
	wasUncompacted := !t.previousCleanup.compacts && (!t.unfinished || c.forgetsRetention(t))
	keepsReplaced := t.sourceCleanup.compacts && wasUncompacted
	for _, p := range t.partitions[:t.existing] {
		if keepsReplaced && c.KeepOffsets && !p.surplus.exists() {
			if err := c.findReplaced(ctx, p); err != nil {
				return nil, err
			}
		}
		if p.surplus.exists() || (keepsReplaced && p.hasReplaced) {
			return p, nil
		}
	}
	return nil, nil
}

// findReplaced sets p.hasReplaced for a target that keeps its offsets.
func (c *Copy) findReplaced(ctx context.Context, p *partition) error {
	return c.readBoth(ctx, p, 0, func(source, target *reader) error {
		for ; target.ok && !p.hasReplaced; target.next() {
			for source.ok && source.offset < target.offset {
				source.next()
			}
			p.hasReplaced = !source.ok || source.offset > target.offset
		}
		return nil
	})
}

// raiseStarts moves the start offsets towards those of the sources, if offsets are kept. It deletes
// no record, except in a repartition topic.
func (c *Copy) raiseStarts(ctx context.Context, t *Topic, validateOnly bool) error {
	starts := map[int32]int64{}
	for _, p := range t.partitions {
		start := p.source.Start
		if p.surplus.exists() {
			start = p.surplus.from
		}
		if !c.KeepOffsets || p.unverified || start <= p.target.Start {
			continue
		}
		starts[p.target.Index] = min(start, p.end)
		if validateOnly {
			starts[p.target.Index] = 0
		}
	}
	if len(starts) == 0 {
		return nil
	}
	_, err := c.Target.DeleteRecords(ctx, t.Target, starts)
	return err
}
