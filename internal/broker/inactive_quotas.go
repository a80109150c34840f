package broker

import (
	"fmt"

	"kaasd/internal/config"
	"kaasd/internal/metadata"
)

// inactiveQuotas counts the entities that an earlier run with the kafka model stored
// and that the current model ignores.
func (b *Broker) inactiveQuotas() int {
	if b.cfg.Quota.Model == config.KafkaModel {
		return 0
	}
	return b.metadata.Image().QuotaCount()
}

// checkQuotaModel returns an error if the default model would lift the quotas that the kafka model has stored.
func checkQuotaModel(cfg *Config, image *metadata.Image) error {
	if n := image.QuotaCount(); n > 0 && cfg.HasUnchosenUserModel() {
		return &BadSetting{"quota.model", fmt.Errorf("the default quota.model would not enforce the stored quotas (entities: %d; "+
			"set quota.model=kafka to enforce them, or quota.model=user to ignore them)", n)}
	}
	return nil
}
