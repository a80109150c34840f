// Package compare finds what a target cluster lacks of a source cluster. It only reads.
//
// Offsets differ after mirroring, so it matches committed records by their
// contents, and compares a group by the records that it would skip or read again.
package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"uuid"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/clientquota"
)

// The levels of a Finding. Only a note lets a comparison pass.
const (
	Gap       = "gap"
	Unchecked = "unchecked"
	Note      = "note"
)

// Skippable lists the parts that a comparison can leave out.
var Skippable = []string{"configs", "groups", "acls", "quotas", "timestamps", "identity"}

// Finding is a difference, or something that could not be compared.
type Finding struct {
	Level   string `json:"level"`
	Subject string `json:"subject"`
	Detail  string `json:"detail"`
}

// Comparison compares two clusters once.
type Comparison struct {
	Source, Target *client.Cluster
	Skip           []string               // of Skippable
	Exclude        func(name string) bool // topics and groups
	// Progress gets the topic or partition that is being read, and how many of the source's
	// offsets have been compared. Calls do not overlap.
	Progress func(subject string, done, total int64)

	findings []Finding
	read     int64
	groups   []groupOffsets

	done, total int64 // offsets of the source
}

type groupOffsets struct {
	name           string
	source, target client.Offsets
}

func (c *Comparison) add(level, subject, format string, args ...any) {
	c.findings = append(c.findings, Finding{level, subject, fmt.Sprintf(format, args...)})
}

// failed records the first of errs that is not nil.
func (c *Comparison) failed(subject string, errs ...error) bool {
	err := cmp.Or(errs...)
	if err != nil {
		c.add(Unchecked, subject, "%v", err)
	}
	return err != nil
}

// Run returns the findings.
func (c *Comparison) Run(ctx context.Context) []Finding {
	c.findings = []Finding{}
	checks := map[string]func(context.Context){"groups": c.loadGroups, "acls": c.acls, "quotas": c.quotas, "identity": c.identity}
	for _, part := range Skippable {
		if slices.Contains(c.Skip, part) {
			c.add(Note, part, "skipped")
		} else if check := checks[part]; check != nil {
			check(ctx)
		}
	}
	topics, err := c.Source.Topics(ctx)
	c.failed("topics", err)
	c.hiddenTopics(ctx, topics)
	topics = slices.DeleteFunc(topics, func(t client.Topic) bool { return c.Exclude(t.Name) })
	c.checkUnchanged(ctx, c.compareTopics(ctx, topics))
	return c.findings
}

// RecordsRead returns the number of records that Run has read from both clusters.
func (c *Comparison) RecordsRead() int64 { return c.read }

// identity detects two listeners of one cluster, which would pass every other check.
func (c *Comparison) identity(ctx context.Context) {
	source, err := c.Source.ID(ctx)
	target, targetErr := c.Target.ID(ctx)
	if !c.failed("identity", err, targetErr) && source == target && !InTwoNamespaces(ctx, c.Source, c.Target) {
		c.add(Unchecked, "identity", "both addresses have the cluster ID %q (if they are two clusters, pass --skip identity)", source)
	}
}

// hiddenTopics relies on a broker to reject a request for a topic that the client may not
// describe. It tries a random name, and a name for each topic pattern in the source's ACLs.
func (c *Comparison) hiddenTopics(ctx context.Context, listed []client.Topic) {
	random := uuid.New().String()
	if _, err := c.Source.PartitionCount(ctx, random); errors.Is(err, kerr.TopicAuthorizationFailed) {
		c.add(Unchecked, "topics", "the source may hide some (allow Describe on all topics)")
		return
	}
	acls, err := c.Source.ACLs(ctx)
	if err != nil && !errors.Is(err, kerr.SecurityDisabled) {
		c.add(Unchecked, "topics", "cannot tell whether an ACL hides some: %v", err)
	}
	tried := map[string]bool{"*": true}
	for _, t := range listed {
		tried[t.Name] = true
	}
	var names []string
	for _, a := range acls {
		name := a.Name
		if a.Pattern == kmsg.ACLResourcePatternTypePrefixed {
			name += random
		}
		if a.Type != kmsg.ACLResourceTypeTopic || tried[name] || c.Exclude(name) {
			continue
		}
		tried[name] = true
		names = append(names, name)
	}
	for name, r := range client.ReadEach(ctx, names, c.Source.PartitionCount) {
		if errors.Is(r.Err, kerr.TopicAuthorizationFailed) {
			c.add(Unchecked, "topics", "the source may hide %s (allow Describe, or pass --exclude)", strings.Replace(name, random, "*", 1))
		}
	}
}

func (c *Comparison) loadGroups(ctx context.Context) {
	sources, err := c.Source.Groups(ctx)
	targets, targetErr := c.Target.Groups(ctx)
	if c.failed("groups", err, targetErr) {
		return
	}
	if _, err := c.Source.ACLs(ctx); errors.Is(err, kerr.ClusterAuthorizationFailed) {
		c.add(Unchecked, "groups", "the source may hide some (allow Describe on the cluster)")
	}
	sources = slices.DeleteFunc(sources, func(g client.Group) bool { return c.Exclude(g.Name) })
	read := func(ctx context.Context, g client.Group) (o groupOffsets, err error) {
		o.name = g.Name
		o.source, err = c.Source.GroupOffsets(ctx, g)
		i := slices.IndexFunc(targets, func(t client.Group) bool { return t.Name == g.Name && t.IsShare() == g.IsShare() })
		if i >= 0 && err == nil {
			o.target, err = c.Target.GroupOffsets(ctx, targets[i])
		}
		return o, err
	}
	for g, r := range client.ReadEach(ctx, sources, read) {
		o := r.Value
		if c.failed("group "+g.Name, r.Err) {
			continue
		}
		if g.IsActive() && len(o.source) > 0 {
			c.add(Unchecked, "group "+g.Name, "has members on the source, so its offsets can still change")
		}
		c.groups = append(c.groups, o)
	}
}

func (c *Comparison) acls(ctx context.Context) {
	source, err := c.Source.ACLs(ctx)
	if errors.Is(err, kerr.SecurityDisabled) {
		return
	}
	target, targetErr := c.Target.ACLs(ctx)
	if errors.Is(targetErr, kerr.SecurityDisabled) {
		c.add(Gap, "acls", "the source enforces ACLs and the target does not")
		targetErr = nil
	}
	if c.failed("acls", err, targetErr) {
		return
	}
	for _, a := range source {
		if !slices.Contains(target, a) {
			c.add(Gap, "acls", "the target lacks: %s", a)
		}
	}
	for _, a := range target {
		if !slices.Contains(source, a) {
			c.add(Note, "acls", "only on the target: %s", a)
		}
	}
}

func (c *Comparison) quotas(ctx context.Context) {
	source, err := c.Source.DescribeQuotas(ctx, nil)
	target, targetErr := c.Target.DescribeQuotas(ctx, nil)
	if c.failed("quotas", err, targetErr) {
		return
	}
	for _, a := range clientquota.Diff(target, source, false) {
		for _, change := range a.Changes {
			c.add(Gap, "quota of "+a.Entity.String(), "the target lacks %s=%s", change.Key, strconv.FormatFloat(*change.New, 'f', -1, 64))
		}
	}
}

// topic returns the source's partitions if it compared their records.
func (c *Comparison) topic(ctx context.Context, name string) []client.Partition {
	subject := "topic " + name
	// The target comes first, so that it has no records that are newer than the source's end.
	targets, targetErr := c.Target.SelectPartitions(ctx, name, nil)
	if errors.Is(targetErr, kerr.UnknownTopicOrPartition) {
		c.add(Gap, subject, "is missing")
		return nil
	}
	sources, err := c.Source.SelectPartitions(ctx, name, nil)
	configs, configErr := c.Source.TopicConfigs(ctx, name)
	targetConfigs, targetConfigErr := c.Target.TopicConfigs(ctx, name)
	if c.failed(subject, err, targetErr, configErr, targetConfigErr) {
		return nil
	}
	if len(sources) != len(targets) {
		c.add(Gap, subject, "has %d partitions on the source and %d on the target", len(sources), len(targets))
	}
	if !slices.Contains(c.Skip, "configs") {
		c.configs(subject, configs, targetConfigs)
	}
	for i := range min(len(sources), len(targets)) {
		c.partition(ctx, sources[i], targets[i], configs, targetConfigs)
	}
	return sources
}

// DataConfigs decide which records a topic holds, so they count even if a topic inherits them.
var DataConfigs = []string{"cleanup.policy", "retention.ms", "retention.bytes", "max.message.bytes", "message.timestamp.type"}

func (c *Comparison) configs(subject string, source, target []client.TopicConfig) {
	items := func(value string) []string { return slices.Sorted(strings.SplitSeq(value, ",")) }
	for _, s := range source {
		t := client.FindConfig(target, s.Key)
		relevant := s.Source == "topic" || t.Source == "topic" || slices.Contains(DataConfigs, s.Key)
		replication := strings.HasSuffix(s.Key, ".replicas") || s.Key == "unclean.leader.election.enable"
		if relevant && !replication && !slices.Equal(items(s.Value), items(t.Value)) {
			c.add(Gap, subject, "%s is %q on the source and %q on the target", s.Key, s.Value, t.Value)
		}
	}
}

// records stores the first error in failure.
func (c *Comparison) records(ctx context.Context, cluster *client.Cluster, p client.Partition, failure *error) iter.Seq[record] {
	withTimestamp := !slices.Contains(c.Skip, "timestamps")
	subject := p.String()
	next := p.Start // the first offset that done does not count
	return func(yield func(record) bool) {
		for r, err := range cluster.Read(ctx, p, p.Start, false) {
			*failure = cmp.Or(*failure, err)
			c.read++
			if err == nil && cluster == c.Source && r.Offset >= next {
				c.done += r.Offset + 1 - next
				next = r.Offset + 1
			}
			c.Progress(subject, c.done, c.total)
			if *failure != nil || !yield(digest(r, withTimestamp)) {
				return
			}
		}
	}
}

func hasPolicy(configs []client.TopicConfig, policy string) bool {
	return strings.Contains(client.FindConfig(configs, "cleanup.policy").Value, policy)
}

// expiredBefore returns the timestamp below which a topic's retention.ms may delete records.
func expiredBefore(configs []client.TopicConfig) int64 {
	retention, err := strconv.ParseInt(client.FindConfig(configs, "retention.ms").Value, 10, 64)
	if err != nil || retention < 0 || !hasPolicy(configs, "delete") {
		return math.MinInt64
	}
	return time.Now().UnixMilli() - retention
}

func (c *Comparison) partition(ctx context.Context, source, target client.Partition, configs, targetConfigs []client.TopicConfig) {
	subject := "partition " + source.String()
	var err error
	m := matcher{
		source:        c.records(ctx, c.Source, source, &err),
		target:        c.records(ctx, c.Target, target, &err),
		window:        window,
		expiredBefore: min(expiredBefore(configs), expiredBefore(targetConfigs)),
		targetStart:   target.Start,
		sourceTrimmed: source.Start > 0,
		positions:     c.positions(source, target),
	}
	m.run(hasPolicy(configs, "compact"))
	if c.failed(subject, err) {
		return
	}
	if source.Stable < source.End || target.Stable < target.End {
		c.add(Unchecked, subject, "an open transaction hides the last records")
	}
	if t := m.missing; t.n > 0 {
		c.add(Gap, subject, "records that the target lacks: %d, within source offsets %d to %d", t.n, t.first, t.last)
	}
	if t := m.extra; t.n > 0 {
		c.add(Gap, subject, "records that the source lacks or has in another order: %d, within target offsets %d to %d", t.n, t.first, t.last)
	}
	if m.duplicate > 0 {
		c.add(Note, subject, "records that the target repeats: %d", m.duplicate)
	}
	if m.expired.n > 0 {
		c.add(Note, subject, "records past retention.ms that only the source has: %d", m.expired.n)
	}
	for _, p := range m.positions {
		level := Gap
		if p.behind {
			level = Note // MirrorMaker translates the offset of such a group only roughly
		}
		if p.skips > 0 {
			c.add(Gap, "group "+p.group, "records of %s that it would skip: %d", source, p.skips)
		} else if p.repeats > 0 {
			c.add(level, "group "+p.group, "records of %s that it would read again: %d", source, p.repeats)
		}
	}
}

func (c *Comparison) positions(source, target client.Partition) (positions []*position) {
	for _, g := range c.groups {
		s, onSource := g.source[source.Key()]
		t, onTarget := g.target[source.Key()]
		switch {
		case !onSource:
		case !onTarget && source.Start == source.End:
			c.add(Note, "group "+g.name, "has no offset for the empty partition %s on the target", source)
		case !onTarget:
			c.add(Gap, "group "+g.name, "has no offset for %s on the target", source)
		case t > target.End:
			c.add(Gap, "group "+g.name, "its offset %d is beyond the end of %s on the target", t, source)
		default:
			positions = append(positions, &position{group: g.name, source: s, target: t})
		}
	}
	return positions
}
