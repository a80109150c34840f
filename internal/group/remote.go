package group

import (
	"context"
	"maps"
	"slices"

	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// Remote connects the group coordinators to the rest of a cluster. Implementations
// are safe for concurrent use and return in bounded time.
type Remote interface {
	// CatchUp returns once Options.Metadata includes every committed change.
	CatchUp(ctx context.Context) error
	// Offsets asks the leaders of partitions for their offsets. It omits the
	// partitions that are unavailable.
	Offsets(ctx context.Context, partitions []share.Key) map[share.Key]storage.Offsets
	// BeginShare calls Coordinator.BeginShare on the broker that has the group.
	BeginShare(ctx context.Context, name string, r *share.Request) (ShareSession, []share.Key, error)
}

// withOffsets calls f with the offsets of all partitions. f looks them up under group
// locks, where it must not wait for the network. So a first call only finds out which
// are missing, and a second one gets them. remote may be nil.
func withOffsets(ctx context.Context, local PartitionOffsets, remote Remote, f func(PartitionOffsets)) {
	missing := map[share.Key]bool{}
	f(func(id kafka.TopicID, partition int32) (storage.Offsets, bool) {
		o, ok := local(id, partition)
		if !ok && remote != nil {
			missing[share.Key{Topic: id, Partition: partition}] = true
		}
		return o, ok
	})
	if len(missing) == 0 {
		return
	}
	fetched := remote.Offsets(ctx, slices.Collect(maps.Keys(missing)))
	f(func(id kafka.TopicID, partition int32) (storage.Offsets, bool) {
		if o, ok := fetched[share.Key{Topic: id, Partition: partition}]; ok {
			return o, true
		}
		return local(id, partition)
	})
}
