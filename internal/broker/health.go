package broker

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"kaasd/internal/admin"
	"kaasd/internal/health"
	"kaasd/internal/storage/segment"
)

// health returns what this broker knows to be wrong. It waits for no store and no other broker.
func (b *Broker) health() admin.Health {
	if !b.opened.Load() {
		return admin.Health{Verdict: health.Combine(nil)}
	}
	return b.backend.health()
}

// tenantFaults leaves out the numbers of partitions, which include those of other tenants.
func (b *Broker) tenantFaults() []health.Fault {
	faults := b.health().Faults
	for i := range faults {
		faults[i].Partitions = 0
	}
	return faults
}

func (n singleNode) health() admin.Health {
	return admin.Health{Verdict: health.Combine(n.b.diskFaults.get(n.findFaults))}
}

func (n singleNode) findFaults() (faults []health.Fault) {
	if n.b.storageCheck().State == "full" {
		faults = append(faults, health.Fault{Kind: health.DiskFull})
	}
	if offline := n.b.store.(*segment.Store).OfflineLogs(); offline > 0 {
		faults = append(faults, health.Fault{Kind: health.Offline, Partitions: offline})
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
