package broker

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"kaasd/internal/health"
	"kaasd/internal/kafka"
)

// clusterHealth is what only a cluster's backend can tell.
type clusterHealth interface {
	faults() []health.Fault
	putRate() float64
	lackingCredentials(context.Context) []kafka.BrokerID
}

// openCluster returns nil on a single node, and until the broker has connected to the cluster.
func (b *Broker) openCluster() clusterHealth {
	if c, ok := b.backend.(clusterHealth); ok && b.opened.Load() {
		return c
	}
	return nil
}

// faults returns what this broker knows to be wrong. It waits for no store and no other broker.
func (b *Broker) faults() []health.Fault {
	if c := b.openCluster(); c != nil {
		return c.faults()
	}
	if !b.opened.Load() {
		return nil
	}
	return b.diskFaults.get(b.findDiskFaults)
}

// tenantFaults leaves out the numbers of partitions, which include those of other tenants.
func (b *Broker) tenantFaults() []health.Fault {
	faults := b.faults()
	for i := range faults {
		faults[i].Partitions = 0
	}
	return faults
}

func (b *Broker) putRate() float64 {
	if c := b.openCluster(); c != nil {
		return c.putRate()
	}
	return 0
}

func (b *Broker) lackingCredentials(ctx context.Context) []kafka.BrokerID {
	if c := b.openCluster(); c != nil {
		return c.lackingCredentials(ctx)
	}
	return nil
}

func (b *Broker) findDiskFaults() (faults []health.Fault) {
	if b.storageCheck().State == "full" {
		faults = append(faults, health.Fault{Kind: health.DiskFull})
	}
	if local, ok := b.store.(interface{ OfflineLogs() int }); ok {
		if n := local.OfflineLogs(); n > 0 {
			faults = append(faults, health.Fault{Kind: health.Offline, Partitions: n})
		}
	}
	return faults
}

// diskFaults dates the faults of a single node by when they were first found. It looks for them at most once a
// second, because that visits every log, and any client may ask.
type diskFaults struct {
	mu      sync.Mutex
	checked time.Time
	found   []health.Fault
	since   map[health.Kind]time.Time
}

func (d *diskFaults) get(find func() []health.Fault) []health.Fault {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.checked) >= time.Second {
		d.checked, d.found = time.Now(), find()
	}
	faults, since := slices.Clone(d.found), map[health.Kind]time.Time{}
	for i, f := range faults {
		since[f.Kind] = cmp.Or(d.since[f.Kind], d.checked)
		faults[i].Seconds = health.Since(since[f.Kind])
	}
	d.since = since
	return faults
}
