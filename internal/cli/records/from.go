package records

import (
	"context"
	"slices"

	"kaasd/internal/cli/client"
)

// checkFrom reports where From lies outside the partitions that start there, with or without Follow.
func (c Consumer) checkFrom(ctx context.Context, cluster *client.Cluster, partitions []client.Partition) error {
	if c.From.IsEnd() {
		return nil
	}
	locations, err := cluster.Locate(ctx, c.From, partitions, c.end)
	if err != nil {
		return err
	}
	if c.Group != "" {
		committed, err := cluster.GroupOffsets(ctx, client.Group{Name: c.Group})
		if err != nil {
			return err
		}
		locations = slices.DeleteFunc(locations, func(l client.Location) bool {
			_, found := committed[l.Key()]
			return found
		})
	}
	for _, note := range client.OutsideNotes("--from "+c.From.String(), locations) {
		c.Notef("%s", note)
	}
	return nil
}
