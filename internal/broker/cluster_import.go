//go:build !nocluster

package broker

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/config"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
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

// ImportedRates returns the byte rates that a cluster with cfg and a single node's metadata would have, by names such as
// "user alice". It leaves out the broker total, which applies to each broker in both scopes. An error says
// why the brokers would not start. The rates are then those of the valid files.
func ImportedRates(cfg Config, image *metadata.Image) (map[string]tenant.Rates, error) {
	cfg.DataDir = config.InMemory // the brokers will have other directories
	b, err := loadFiles(cfg, zap.NewNop())
	return b.byteRates(image), errors.Join(err, checkStored(&cfg, image))
}

func (b *Broker) byteRates(image *metadata.Image) map[string]tenant.Rates {
	rates := map[string]tenant.Rates{}
	add := func(name string, r tenant.Rates) {
		if r.Produce > 0 || r.Fetch > 0 {
			r.Burst = max(r.Burst, rates[name].Burst) // an override keeps the burst of the file
			rates[name] = r
		}
	}
	p := b.policySources.file.WithStored(image.Tenants())
	if b.tenantFile != nil { // the first start applies it
		p = p.WithStored(b.tenantFile.Tenants())
	}
	for _, pool := range p.Pools {
		if pool.Stored != nil {
			add("tenant "+pool.Name, pool.Rates)
		} else {
			add("pool "+pool.Name, pool.Rates)
		}
	}
	for _, rule := range p.Topics {
		add("topic rule "+string(rule.Name), rule.Rates)
	}
	for entity, r := range p.Observed {
		add(entity.String(), r)
	}
	for entity, quotas := range p.Quotas {
		add(entity.String(), ratesOf(quotas, p.Bursts[entity]))
	}
	if b.credentials != nil {
		for u := range b.credentials.Snapshot().All() {
			add("user "+u.Username, *cmp.Or(u.Rates, new(ratesOf(u.Quotas, 0))))
		}
	}
	for q := range image.Quotas() {
		for _, e := range q.Expiring {
			add(q.Entity.String(), ratesOf(map[string]float64{e.Key: e.Value}, 0))
		}
		add(q.Entity.String(), ratesOf(q.Values, 0))
	}
	return rates
}

func ratesOf(quotas map[string]float64, burst time.Duration) tenant.Rates {
	return tenant.Rates{Produce: quotas[kafka.ProducerByteRate], Fetch: quotas[kafka.ConsumerByteRate], Burst: burst}
}
