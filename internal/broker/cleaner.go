package broker

import (
	"kaasd/internal/metadata"
)

// configureCleaner applies the log.cleaner.* settings and follows their changes.
func (b *Broker) configureCleaner() {
	budgets := b.cfg.Budgets()
	apply := func(_, image *metadata.Image) {
		o := image.CleanerOptions()
		o.MemoryBytes, o.DecompressionBytes = budgets.Cleaner, budgets.Decompression
		b.store.ConfigureCleaner(o)
	}
	apply(nil, b.metadata.Image())
	b.metadata.Subscribe(apply)
}
