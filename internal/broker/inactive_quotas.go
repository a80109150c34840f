package broker

import (
	"fmt"
	"maps"

	"go.uber.org/zap"

	"kaasd/internal/config"
	"kaasd/internal/credstore"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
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

// maxOverrideWarnings limits the log lines of one reload.
const maxOverrideWarnings = 20

// warnAboutOverrides logs the quota changes in a credentials file that have no effect.
func (b *Broker) warnAboutOverrides(old, next *credstore.Snapshot) {
	const message = "a quota change in the credentials file is hidden by an override; remove it with kaasd quota unset --user NAME --all"
	users := 0
	for u := range next.All() {
		name := u.Username
		if !b.quotas.HasOverride(name) {
			continue
		}
		var before model.Limits
		if previous, ok := old.Users[name]; ok {
			before = previous.Quotas
		}
		if maps.Equal(before, u.Quotas) {
			continue
		}
		keys := hiddenChanges(b.quotas.Resolve(name, ""), before, u.Quotas)
		if len(keys) == 0 {
			continue
		}
		if users++; users <= maxOverrideWarnings {
			b.log.Warn(message, zap.String("principal", name), zap.Strings("keys", keys))
		}
	}
	if users > maxOverrideWarnings {
		b.log.Warn(message, zap.Int("suppressed", users-maxOverrideWarnings))
	}
}

// fileQuotaKeys maps Resolution.Quota to the keys that a credentials file can set.
var fileQuotaKeys = map[string]string{
	"produce": kafka.ProducerByteRate, "fetch": kafka.ConsumerByteRate,
	"request": kafka.RequestPercentage, "mutation": kafka.ControllerMutationRate,
}

// hiddenChanges returns the changed keys for which an override yields another limit.
func hiddenChanges(resolutions []report.Resolution, before, after model.Limits) (keys []string) {
	for _, r := range resolutions {
		key := fileQuotaKeys[r.Quota]
		hidden := after[key] > 0 // in the user model, an override without the key lifts the limit
		if r.Limit != nil {
			override, found := r.UserOverride()
			hidden = found && override != after[key]
		}
		if hidden && before[key] != after[key] {
			keys = append(keys, key)
		}
	}
	return keys
}
