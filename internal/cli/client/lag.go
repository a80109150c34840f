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

// Lags returns the lag of each group that the client may describe, summed by topic. With an error
// it returns the sums that are complete.
func (c *Cluster) Lags(ctx context.Context) (map[GroupTopic]int64, error) {
	groups, err := c.Groups(ctx)
	sums := map[GroupTopic]int64{}
	var names []string
	for _, g := range groups {
		if !g.IsShare() {
			names = append(names, g.Name)
			continue
		}
		offsets, lags, shareErr := c.shareOffsets(ctx, g.Name)
		if shareErr == nil {
			addLags(sums, g.Name, offsets, lags.Get)
		}
		err = cmp.Or(err, shareErr)
	}
	committed, offsetsErr := c.committedOffsets(ctx, names)
	all := Offsets{}
	for _, offsets := range committed {
		maps.Copy(all, offsets)
	}
	starts, startErr := c.listOffsets(ctx, c.admin().ListStartOffsets, all)
	ends, endErr := c.listOffsets(ctx, c.admin().ListEndOffsets, all)
	for group, offsets := range committed {
		addLags(sums, group, offsets, func(p TopicPartition) *int64 {
			return lagOf(offsets.Get(p), starts.Get(p), ends.Get(p))
		})
	}
	return sums, cmp.Or(err, offsetsErr, startErr, endErr)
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
