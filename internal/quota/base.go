package quota

import (
	"maps"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
	"kaasd/internal/tenant"
)

// baseQuotas holds the quotas from files. Its maps are never modified.
type baseQuotas struct {
	// users is the enforced quotas of the credentials file. There may be 100,000 of them, and a name is a
	// much smaller key than an entity.
	users map[string]model.Limits
	// userRates is the byte rates of that file which have a mode or a burst.
	userRates map[string]*tenant.Rates
	// file is the quotas of the policy file.
	file policy.BaseQuotas
	// policy is file.Quotas, with users laid over it key by key.
	policy map[kafka.Entity]model.Limits
	count  int // distinct entities with an enforced quota

	observedCount  int // entities; one that both files observe counts twice
	observesPrefix bool
	longestBurst   time.Duration // of an enforced quota; 0 if all have the model's
}

func newBaseQuotas(users map[string]model.Limits, userRates map[string]*tenant.Rates, file policy.BaseQuotas) baseQuotas {
	b := baseQuotas{users: users, userRates: userRates, file: file, count: len(users), observedCount: len(file.Observed)}
	b.policy = make(map[kafka.Entity]model.Limits, len(file.Quotas))
	for entity, limits := range file.Quotas {
		b.policy[entity] = maps.Clone(limits)
		if own := b.credentials(entity); own != nil {
			maps.Copy(b.policy[entity], own)
		} else {
			b.count++
		}
	}
	for _, rates := range userRates {
		if rates.Observe {
			b.observedCount++
		} else {
			b.longestBurst = max(b.longestBurst, rates.Burst)
		}
	}
	for _, burst := range file.Bursts {
		b.longestBurst = max(b.longestBurst, burst)
	}
	for entity := range file.Observed {
		b.observesPrefix = b.observesPrefix || entity.ClientID.Prefix
	}
	return b
}

// credentialRates returns an entity's entry of userRates, or the zero value.
func (b baseQuotas) credentialRates(entity kafka.Entity) tenant.Rates {
	if rates := b.userRates[entity.User.Name]; rates != nil && entity == kafka.UserEntity(entity.User.Name) {
		return *rates
	}
	return tenant.Rates{}
}

// bursts returns the bursts of an entity's enforced byte rates, by direction. Each comes from the same
// file as its rate. 0 is the model's burst.
func (b baseQuotas) bursts(entity kafka.Entity) (bursts [model.Directions]time.Duration) {
	if b.longestBurst == 0 {
		return bursts
	}
	for k, key := range [...]string{model.Produce: kafka.ProducerByteRate, model.Fetch: kafka.ConsumerByteRate} {
		if _, inCredentials := b.credentials(entity)[key]; inCredentials {
			bursts[k] = b.credentialRates(entity).Burst
		} else {
			bursts[k] = b.file.Bursts[entity]
		}
	}
	return bursts
}

// observed returns an entity's observed quota. That of the credentials file takes precedence.
func (b baseQuotas) observed(entity kafka.Entity, k model.Kind) (q observedQuota, found bool) {
	rateOf := func(rates tenant.Rates) float64 {
		return [...]float64{model.Produce: rates.Produce, model.Fetch: rates.Fetch}[k]
	}
	rates, source := b.credentialRates(entity), report.SourceBase
	if !rates.Observe || rateOf(rates) == 0 {
		rates, source = b.file.Observed[entity], report.SourcePolicy
	}
	q = observedQuota{entity: entity, rate: rateOf(rates), burst: rates.Burst, source: source}
	return q, q.rate > 0
}

// credentials returns an entity's quotas from the credentials file, or nil.
func (b baseQuotas) credentials(entity kafka.Entity) model.Limits {
	if entity != kafka.UserEntity(entity.User.Name) {
		return nil
	}
	return b.users[entity.User.Name]
}

// get returns an entity's quotas from both files, or nil.
func (b baseQuotas) get(entity kafka.Entity) model.Limits {
	if limits, ok := b.policy[entity]; ok {
		return limits
	}
	return b.credentials(entity)
}

// entities yields each entity once.
func (b baseQuotas) entities(yield func(kafka.Entity) bool) {
	for user := range b.users {
		if !yield(kafka.UserEntity(user)) {
			return
		}
	}
	for entity := range b.policy {
		if b.credentials(entity) == nil && !yield(entity) {
			return
		}
	}
}
