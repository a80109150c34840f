package remote

import (
	"context"
	"maps"
	"sync"
	"time"

	"kaasd/internal/cluster/coordinator"
	"kaasd/internal/cluster/peer"
	"kaasd/internal/group"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
)

// offsetsTimeout keeps a hung broker from failing the metrics scrapes of the others.
const offsetsTimeout = 2 * time.Second

// Router implements group.Remote with calls between brokers.
type Router struct {
	Node     *peer.Node
	View     coordinator.View
	Metadata *metadata.Store
}

var _ group.Remote = Router{}

// CatchUp implements group.Remote.
func (r Router) CatchUp(ctx context.Context) error { return r.Metadata.CatchUp(ctx) }

// Offsets implements group.Remote.
func (r Router) Offsets(ctx context.Context, partitions []share.Key) map[share.Key]storage.Offsets {
	ctx, cancel := context.WithTimeout(ctx, offsetsTimeout)
	defer cancel()
	byLeader := map[kafka.BrokerID][]share.Key{}
	for _, k := range partitions {
		if leader := r.View.Assignment(k.Topic, k.Partition).Leader; leader >= 0 {
			byLeader[leader] = append(byLeader[leader], k)
		}
	}
	var wg sync.WaitGroup
	var mu sync.Mutex
	all := make(map[share.Key]storage.Offsets, len(partitions))
	for leader, keys := range byLeader {
		wg.Go(func() {
			offsets, _ := offsetsMethod.Call(ctx, r.Node, leader, keys) // none after an error
			mu.Lock()
			defer mu.Unlock()
			maps.Copy(all, offsets)
		})
	}
	wg.Wait()
	return all
}
