package topiccopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/codec/record"
	"kaasd/internal/tenant/stored"
)

const useAnotherName = "copy to another name with --to, or stop the topic's producers and delete it first"

// Plan checks that the copy can be made, and changes nothing.
func Plan(ctx context.Context, o Options) (*Copy, error) {
	c := &Copy{Options: o, moves: map[string]*move{}, rejected: map[string]error{}, progress: progress{show: o.Progress}}
	c.readers = make(chan struct{}, parallelPartitions)
	tenants := o.Source.Tenants(ctx)
	if (Live{o.Target}).namespace(ctx) != nil {
		c.unprefixed = tenants
	}
	names, err := c.selectTopics(ctx, tenants)
	if err != nil {
		return nil, err
	}
	c.namesOffsets, err = o.Target.KeepsOffsets(ctx)
	if err != nil {
		return nil, err
	}
	if o.KeepOffsets && !c.namesOffsets {
		return nil, fmt.Errorf("%s cannot keep offsets: only kaasd can", o.Target.Address)
	}
	// The positions are read before the ends of the logs, so that none has passed those.
	groups, err := o.Source.Groups(ctx)
	if err != nil && !o.SkipGroups {
		return nil, err
	}
	if err := c.planTopics(ctx, names); err != nil {
		return nil, err
	}
	if err := c.rejectedConfigs(); err != nil {
		return nil, err
	}
	if err := c.planGroups(ctx, groups); err != nil {
		return nil, err
	}
	if err := c.matchAll(ctx); err != nil {
		return nil, err
	}
	if err := c.checkRewinds(ctx); err != nil {
		return nil, err
	}
	if err := c.checkShortenedRetention(ctx); err != nil {
		return nil, err
	}
	if err := c.checkTotalRetention(ctx); err != nil {
		return nil, err
	}
	c.noteMissing()
	c.noteSurplus(ctx)
	return c, nil
}

// selectTopics returns the source's names of the topics to copy. With a tenant, it also completes c.To.
func (c *Copy) selectTopics(ctx context.Context, tenants []*stored.Tenant) ([]string, error) {
	all, err := c.Source.Topics(ctx)
	if err != nil {
		return nil, err
	}
	prefix := ""
	if c.Tenant != "" {
		i := slices.IndexFunc(tenants, func(t *stored.Tenant) bool { return t.Name == c.Tenant && t.Prefix != "" })
		if i < 0 {
			return nil, exit.Usagef("--tenant: the source shows no tenant %q with a prefix (inside a namespace, use --all)", c.Tenant)
		}
		prefix = tenants[i].Prefix
		all = slices.DeleteFunc(all, func(name string) bool { return !tenants[i].Owns(name) })
		if c.To != "" { // outside its prefix, the team could not read the copy
			c.To, _ = c.targetName(prefix + strings.TrimPrefix(c.To, prefix))
		}
	}
	if len(c.Names) == 0 {
		if live, isLive := c.Source.(Live); isLive {
			names := live.namespace(ctx).Namespace()
			all = slices.DeleteFunc(all, func(name string) bool { return names.ImportAs(name) != "" })
		}
		if len(all) == 0 {
			return nil, errors.New("the source shows no topics to copy")
		}
		return all, nil
	}
	var names []string
	for _, name := range c.Names {
		name = prefix + strings.TrimPrefix(name, prefix)
		if !slices.Contains(all, name) {
			return nil, unknownTopic(name, all)
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func unknownTopic(name string, all []string) error {
	similar := slices.DeleteFunc(all, func(other string) bool { return !strings.HasSuffix(other, name) })
	if len(similar) > 0 {
		return fmt.Errorf("the source has no topic %q (give its full name: %s)", name, output.Some(similar))
	}
	return fmt.Errorf("the source has no topic %q, or does not allow this login to describe it", name)
}

// targetName splits the source's name of a topic or group into that on the target, and the
// prefix that it loses.
func (c *Copy) targetName(name string) (target, prefix string) {
	for _, t := range c.unprefixed {
		if t.Owns(name) {
			return strings.TrimPrefix(name, t.Prefix), t.Prefix
		}
	}
	return name, ""
}

// planTopics plans several topics at once. Each gets a Copy of its own, so that they share no state,
// and their notes and errors keep the order of the names.
func (c *Copy) planTopics(ctx context.Context, names []string) error {
	type part struct {
		Copy
		notes []string
	}
	plan := func(ctx context.Context, name string) (*part, error) {
		p := &part{Options: c.Options, unprefixed: c.unprefixed, rejected: map[string]error{}, readers: c.readers}
		p.Notef = func(format string, args ...any) { p.notes = append(p.notes, fmt.Sprintf(format, args...)) }
		return p, p.planTopic(ctx, name, names[0])
	}
	for _, r := range client.ReadEach(ctx, names, plan) {
		p := r.Value
		for _, note := range p.notes {
			c.Notef("%s", note)
		}
		if r.Err != nil {
			return r.Err
		}
		c.Topics = append(c.Topics, p.Topics...)
		c.partitions = append(c.partitions, p.partitions...)
		c.omitted = append(c.omitted, p.omitted...)
		for key, err := range p.rejected {
			c.rejected[key] = cmp.Or(c.rejected[key], err)
		}
	}
	return nil
}

// planTopic adds a topic, which must be of the same tenant as the first.
func (c *Copy) planTopic(ctx context.Context, name, first string) error {
	d, err := c.Source.Describe(ctx, name)
	if err != nil {
		return err
	}
	target, prefix := c.targetName(name)
	t := &Topic{Source: name, Target: cmp.Or(c.To, target), Partitions: len(d.Partitions), prefix: prefix}
	if _, firstPrefix := c.targetName(first); firstPrefix != prefix {
		return exit.Usagef("%s and %s are not of one tenant, but the target is one namespace (select one with --tenant)", first, name)
	}
	for _, p := range d.Partitions {
		if c.KeepOffsets && p.Stable > record.MaxGapEnd {
			return fmt.Errorf("%s ends at offset %d, and --keep-offsets works up to %d", p, p.Stable, int64(record.MaxGapEnd))
		}
		if err := c.planEnd(ctx, &p); err != nil {
			return err
		}
		t.partitions = append(t.partitions, &partition{topic: t, source: p, sourceBytes: d.Sizes[p.Index]})
	}
	c.Topics = append(c.Topics, t)
	c.partitions = append(c.partitions, t.partitions...)

	defaults, err := c.inspectTarget(ctx, t)
	if err != nil {
		return err
	}
	configs, err := c.planConfigs(ctx, t, d.Configs, defaults)
	if err != nil {
		return err
	}
	t.previousCleanup = cleanupOf(func(key string) string { return client.FindConfig(t.previous, key).Value })
	t.targetCleanup = cleanupOf(func(key string) string { return configs[key] })
	t.sourceCleanup = cleanupOf(func(key string) string {
		return cmp.Or(client.FindConfig(d.Configs, key).Value, defaults[key]) // a backup lacks its broker's defaults
	})
	c.markLongerRetention(t)
	t.values = configs
	return c.withReader(func() error { return c.checkRetention(ctx, t) })
}

// isLive reports whether the source can change.
func (c *Copy) isLive() bool {
	_, live := c.Source.(Live)
	return live
}

// inspectTarget finds the partitions that the target has, and returns the configs that it inherits.
func (c *Copy) inspectTarget(ctx context.Context, t *Topic) (defaults map[string]string, err error) {
	existing, err := c.Target.SelectPartitions(ctx, t.Target, nil)
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return c.Target.ValidateTopic(ctx, t.request(), nil)
	case err != nil:
		return nil, err
	case len(existing) > t.Partitions:
		return nil, fmt.Errorf("topic %s has %d partitions, and its source has %d (%s)", t.Target, len(existing), t.Partitions, useAnotherName)
	}
	t.existing = len(existing)
	for i, p := range existing {
		if p.SameTopic(t.partitions[i].source) {
			return nil, exit.Usagef("topic %s is its own source (copy to another name with --to)", t.Target)
		}
		t.partitions[i].target = p
	}
	return c.inheritedConfigs(ctx, t)
}
