package client

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
)

// groupsPerRequest bounds the size of an OffsetFetch response.
const groupsPerRequest = 200

// GroupTopic names a topic for which a group has offsets.
type GroupTopic struct{ Group, Topic string }

// Lags returns the lag of each group that the client may describe, and the unread records that the
// lag omits because they were deleted, both summed by topic. With an error it returns the sums that are complete.
func (c *Cluster) Lags(ctx context.Context) (lags, deleted map[GroupTopic]int64, err error) {
	groups, err := c.Groups(ctx)
	positions, shareLags, offsetsErr := c.positions(ctx, groups)
	all := Offsets{}
	for _, offsets := range positions {
		maps.Copy(all, offsets)
	}
	starts, startErr := c.listOffsets(ctx, c.admin().ListStartOffsets, all)

	// Kafka Streams deletes records right after it has committed them, so only an offset that is
	// read after the start shows a loss.
	behind := slices.DeleteFunc(groups, func(g Group) bool { return !positions[g.Name].anyBefore(starts) })
	again, _, againErr := c.positions(ctx, behind)
	for _, g := range behind {
		positions[g.Name] = again[g.Name]
	}

	ends, endErr := c.listOffsets(ctx, c.admin().ListEndOffsets, all)
	lags = map[GroupTopic]int64{}
	deleted = map[GroupTopic]int64{}
	for group, offsets := range positions {
		addLags(lags, group, offsets, func(p TopicPartition) *int64 {
			if reported, isShare := shareLags[group]; isShare {
				return reported.Get(p)
			}
			return lagOf(offsets.Get(p), starts.Get(p), ends.Get(p))
		})
		addLags(deleted, group, offsets, func(p TopicPartition) *int64 {
			if start, ok := starts[p]; ok {
				return new(max(start-offsets[p], 0))
			}
			return nil
		})
	}
	return lags, deleted, cmp.Or(err, offsetsErr, startErr, againErr, endErr)
}

// positions returns the offsets of groups of any type, and the lags that brokers report for share groups.
func (c *Cluster) positions(ctx context.Context, groups []Group) (all, shareLags map[string]Offsets, err error) {
	all = map[string]Offsets{}
	shareLags = map[string]Offsets{}
	var names []string
	var shareGroups []string
	for _, g := range groups {
		if g.IsShare() {
			shareGroups = append(shareGroups, g.Name)
		} else {
			names = append(names, g.Name)
		}
	}
	type progress struct{ offsets, lags Offsets }
	read := func(ctx context.Context, name string) (progress, error) {
		offsets, lags, err := c.shareOffsets(ctx, name)
		return progress{offsets, lags}, err
	}
	for name, r := range ReadEach(ctx, shareGroups, read) {
		if r.Err == nil {
			all[name] = r.Value.offsets
			shareLags[name] = r.Value.lags
		}
		err = cmp.Or(err, r.Err)
	}
	committed, offsetsErr := c.committedOffsets(ctx, names)
	maps.Copy(all, committed)
	return all, shareLags, cmp.Or(err, offsetsErr)
}

func (o Offsets) anyBefore(other Offsets) bool {
	for p, offset := range o {
		if offset < other[p] {
			return true
		}
	}
	return false
}

// committedOffsets leaves out the groups whose offsets it could not read completely.
func (c *Cluster) committedOffsets(ctx context.Context, groups []string) (all map[string]Offsets, err error) {
	all = map[string]Offsets{}
	for chunk := range slices.Chunk(groups, groupsPerRequest) {
		for group, r := range c.admin().FetchManyOffsets(ctx, chunk...) {
			if failure := cmp.Or(r.Err, r.Fetched.Error()); failure != nil {
				err = cmp.Or(err, c.RequestError("the request for the offsets of group "+group, failure))
				continue
			}
			all[group] = offsetsOf(r.Fetched)
		}
	}
	return all, err
}

func offsetsOf(fetched kadm.OffsetResponses) Offsets {
	offsets := Offsets{}
	fetched.Each(func(o kadm.OffsetResponse) {
		if o.At >= 0 {
			offsets[TopicPartition{o.Topic, o.Partition}] = o.At
		}
	})
	return offsets
}

// addLags leaves out a topic with a partition of unknown lag, because its sum would be too low.
func addLags(sums map[GroupTopic]int64, group string, partitions Offsets, lag func(TopicPartition) *int64) {
	var incomplete []GroupTopic
	for p := range partitions {
		key := GroupTopic{group, p.Topic}
		if n := lag(p); n != nil {
			sums[key] += *n
		} else {
			incomplete = append(incomplete, key)
		}
	}
	for _, key := range incomplete {
		delete(sums, key)
	}
}

// lagOf returns nil if any offset is unknown.
func lagOf(committed, start, end *int64) *int64 {
	if committed == nil || start == nil || end == nil {
		return nil
	}
	return new(max(*end-max(*committed, *start), 0))
}
