//go:build !nocluster

package broker

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/metric"
	"kaasd/internal/quota/policy"
	"kaasd/internal/storage/vfs"
	"kaasd/internal/tenant"
)

// ImportedPeaks returns a stopped node's peaks as the object of the broker with cfg's ID. If no such broker starts,
// the others read them as those of a broker that has left.
func ImportedPeaks(ctx context.Context, cfg Config) (objects map[string][]byte, err error) {
	data, err := peakFile{vfs.OS(), filepath.Join(cfg.DataDir, peaksFile)}.Load(ctx)
	if err != nil || len(data) == 0 {
		return nil, err
	}
	return map[string][]byte{peaksName(cfg.NodeID): data}, nil
}

// ByteRate is a limit whose meaning in a cluster depends on quota.scope.
type ByteRate struct {
	Name string // such as "user alice" or "tenant shop"
	tenant.Rates
}

// ImportedRates returns the byte rates that a cluster with cfg and a single node's metadata would have, sorted by
// name. It leaves out the broker total, which applies to each broker in both scopes. It calls warn for
// what else would be wrong with that cluster.
func ImportedRates(cfg Config, image *metadata.Image, warn func(string)) ([]ByteRate, error) {
	b := &Broker{cfg: cfg, log: zap.NewNop(), reg: metric.NewRegistry()}
	keepPolicy := func(p *policy.Policy) { b.policySources.file = *p }
	if err := errors.Join(b.openCredentials(), b.openPolicy(keepPolicy), b.openTenantFile()); err != nil {
		return nil, err
	}
	if text := b.defaultModelWarning(); text != "" {
		warn(text)
	}
	if err := checkStored(&b.cfg, image); err != nil {
		warn("the brokers will not start with these settings: " + err.Error())
	}

	return b.byteRates(image), nil
}

func (b *Broker) byteRates(image *metadata.Image) (rates []ByteRate) {
	file := &b.policySources.file
	byName := map[string]tenant.Rates{}
	add := func(name string, r tenant.Rates) {
		if r.Produce > 0 || r.Fetch > 0 {
			r.Burst = max(r.Burst, byName[name].Burst) // an override keeps the burst of the file
			byName[name] = r
		}
	}
	for u := range b.credentials.Snapshot().All() {
		add("user "+u.Username, ratesOf(u.Quotas))
		if u.Rates != nil {
			add("user "+u.Username, *u.Rates)
		}
	}
	for entity, r := range file.Observed {
		add(entity.String(), r)
	}
	for entity, quotas := range file.Quotas {
		r := ratesOf(quotas)
		r.Burst = file.Bursts[entity]
		add(entity.String(), r)
	}
	for q := range image.Quotas() {
		for _, e := range q.Expiring {
			add(q.Entity.String(), ratesOf(map[string]float64{e.Key: e.Value}))
		}
		add(q.Entity.String(), ratesOf(q.Values))
	}
	for _, pool := range file.Pools {
		add("pool "+pool.Name, pool.Rates)
	}
	for _, rule := range file.Topics {
		add("topic rule "+string(rule.Name), rule.Rates)
	}
	tenants := image.Tenants().All()
	if b.tenantFile != nil {
		tenants = slices.Concat(tenants, b.tenantFile.Tenants().All())
	}
	for _, t := range tenants {
		add("tenant "+t.Name, t.Rates)
	}

	for _, name := range slices.Sorted(maps.Keys(byName)) {
		rates = append(rates, ByteRate{name, byName[name]})
	}
	return rates
}

func ratesOf(quotas map[string]float64) tenant.Rates {
	return tenant.Rates{Produce: quotas[kafka.ProducerByteRate], Fetch: quotas[kafka.ConsumerByteRate]}
}
