package topiccopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/output"
)

// move holds the positions of a group in the partitions of the target.
type move struct {
	group     client.Group
	positions map[client.TopicPartition]*position
}

func (m *move) offsets() client.Offsets {
	offsets := client.Offsets{}
	for key, at := range m.positions {
		offsets[key] = at.target
	}
	return offsets
}

// planGroups finds the groups that have a position in the topics, and fails if one of them has
// members on the target.
func (c *Copy) planGroups(ctx context.Context, groups []Group) error {
	partitions := map[client.TopicPartition]*partition{}
	for _, p := range c.partitions {
		partitions[p.source.Key()] = p
	}
	for _, g := range groups {
		for key := range g.Offsets {
			if p := partitions[key]; p != nil && g.IsShare() {
				p.topic.queue = true // also with SkipGroups, because a later run can move the group
			}
		}
		if !c.SkipGroups {
			c.planGroup(g, partitions)
		}
	}
	for _, p := range c.partitions {
		slices.SortFunc(p.positions, func(a, b *position) int { return cmp.Compare(a.source, b.source) })
	}
	if len(c.moves) == 0 {
		return nil
	}
	targets, err := c.Target.Groups(ctx)
	var active []string
	for _, g := range targets {
		if g.IsActive() && c.moves[g.Name] != nil {
			active = append(active, g.Name)
		}
	}
	if len(active) > 0 {
		return fmt.Errorf("groups have members on the target, so their positions cannot be set: %s "+
			"(stop their consumers, or pass --skip-groups)", output.Some(active))
	}
	return err
}

func (c *Copy) planGroup(g Group, partitions map[client.TopicPartition]*partition) {
	if g.Err != nil {
		c.omitted = append(c.omitted, fmt.Errorf("group %s was not moved: %w", g.Name, g.Err))
		return
	}
	var moved, foreign bool
	for key, offset := range g.Offsets {
		p := partitions[key]
		if p == nil {
			continue
		}
		name, prefix := c.targetName(g.Name)
		if prefix != p.topic.prefix {
			foreign = true
			continue
		}
		if c.moves[name] == nil {
			c.moves[name] = &move{client.Group{Name: name, Type: g.Type}, map[client.TopicPartition]*position{}}
		}
		at := &position{source: offset, target: -1}
		c.moves[name].positions[client.TopicPartition{Topic: p.topic.Target, Partition: key.Partition}] = at
		p.positions = append(p.positions, at)
		moved = true
	}
	if foreign {
		c.Notef("note: group %s is not moved, because it is not of its topic's tenant (an operator's login moves it too)", g.Name)
	}
	if moved && g.IsActive() {
		c.Notef("note: group %s has members on the source; on the target it repeats what they read from now on", g.Name)
	}
}

// checkRewinds fails if a group has read further on the target, as in a topic that was never lost.
func (c *Copy) checkRewinds(ctx context.Context) error {
	if !slices.ContainsFunc(c.partitions, func(p *partition) bool { return p.target.End > p.target.Start }) {
		return nil
	}
	read := func(ctx context.Context, name string) (client.Offsets, error) {
		return c.Target.GroupOffsets(ctx, c.moves[name].group)
	}
	var rewinds []string
	for name, r := range client.ReadEach(ctx, c.Groups(), read) {
		m := c.moves[name]
		current := r.Value // moveGroups reports a group that is rejected
		for _, key := range current.Sorted() {
			// Only the positions among the target's records are known yet.
			if at := m.positions[key]; at != nil && at.target >= 0 && at.target < current[key] {
				rewinds = append(rewinds, fmt.Sprintf("%s from offset %d to %d in %s", name, current[key], at.target, key))
				break
			}
		}
	}
	if len(rewinds) == 0 {
		return nil
	}
	slices.Sort(rewinds)
	return fmt.Errorf("groups have read further on the target, and would go back and repeat records: %s "+
		"(pass --skip-groups to leave all groups as they are, or first remove those positions with kaasd group delete)", output.Some(rewinds))
}

// moveGroups commits the new positions. The error gives those that it could not commit.
func (c *Copy) moveGroups(ctx context.Context) (moved []string, err error) {
	var topics []string
	for _, t := range c.Topics {
		topics = append(topics, t.Target)
	}
	names := c.Groups()
	c.Target.PrepareCommits(ctx, names, topics)
	never := func(error) bool { return false }
	errs := client.ChangeEach(names, client.MaxChanges, never, func(name string) error {
		_, err := c.Target.SetGroupOffsets(ctx, c.moves[name].group, c.moves[name].offsets())
		return err
	})
	moved = []string{}
	failures := c.omitted
	for i, name := range names {
		m := c.moves[name]
		for key, at := range m.positions {
			if c.KeepOffsets && at.target != at.source {
				c.Notef("warning: group %s gets offset %d instead of %d in %s, where the copy ends", name, at.target, at.source, key)
			}
		}
		if errs[i] == nil {
			moved = append(moved, name)
			continue
		}
		offsets := m.offsets()
		var lines []string
		for _, key := range offsets.Sorted() {
			lines = append(lines, fmt.Sprintf("%s,%d,%d", key.Topic, key.Partition, offsets[key]))
		}
		failures = append(failures, errs[i],
			fmt.Errorf("group %s was not moved; its lines for kaasd group reset --from-file are: %s", name, strings.Join(lines, " ")))
	}
	return moved, errors.Join(failures...)
}
