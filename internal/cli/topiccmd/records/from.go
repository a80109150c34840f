package records

import (
	"context"

	"kaasd/internal/cli/client"
)

// startOffsets returns where to start in each partition, and the part of that which comes from
// From and not from the group. It says where either of them is not used as it is.
func (c Consumer) startOffsets(ctx context.Context, cluster *client.Cluster, partitions []client.Partition) (all, fresh client.Offsets, err error) {
	locations, err := cluster.Locate(ctx, c.From.FromBase(), partitions, c.end)
	if err != nil {
		return nil, nil, err
	}
	var committed client.Offsets
	if c.Group != "" {
		if committed, err = cluster.GroupOffsets(ctx, client.Group{Name: c.Group}); err != nil {
			return nil, nil, err
		}
	}
	all, fresh = client.Offsets{}, client.Offsets{}
	var used []client.Location
	for i, p := range partitions {
		offset, ok := committed[p.Key()]
		if ok && offset >= p.Start && offset <= p.End {
			all[p.Key()] = offset
			continue
		}
		start := locations[i].Offset
		switch {
		case ok && offset < p.Start:
			c.Notef("warning: offsets %d to %d of %s were deleted before the group read them; starting at %d", offset, p.Start-1, p, start)
		case ok:
			c.Notef("warning: the committed offset %d of %s is beyond its end at %d; starting at %d", offset, p, p.End, start)
		}
		all[p.Key()] = start
		fresh[p.Key()] = start
		used = append(used, locations[i])
	}
	if c.From.String() != "" && len(fresh) < len(all) {
		c.Notef("note: --from does not apply where group %s has an offset (move it with kaasd group reset)", c.Group)
	}
	for _, note := range client.OutsideNotes("--from "+c.From.String(), used) {
		c.Notef("%s", note)
	}
	return all, fresh, nil
}
