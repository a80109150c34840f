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

// fileSources are the files that hold base quotas, strongest first.
var fileSources = [...]string{report.SourceBase, report.SourcePolicy}

// fileQuotas is what one file gives an entity.
type fileQuotas struct {
	enforced model.Limits
	burst    time.Duration // of the byte rates in enforced
	observed tenant.Rates
}

// credentialQuotas converts a user's entry in the credentials file. rates may be nil.
func credentialQuotas(enforced model.Limits, rates *tenant.Rates) fileQuotas {
	switch {
	case rates == nil:
		return fileQuotas{enforced: enforced}
	case rates.Observe:
		return fileQuotas{enforced: enforced, observed: *rates}
	}
	return fileQuotas{enforced: enforced, burst: rates.Burst}
}

// get returns 0 if the key has no value in that mode.
func (f *fileQuotas) get(k *model.Key, observed bool) (limit float64, burst time.Duration) {
	switch {
	case observed && k.Kind == model.Produce:
		return f.observed.Produce, f.observed.Burst
	case observed && k.Kind == model.Fetch:
		return f.observed.Fetch, f.observed.Burst
	case observed:
		return 0, 0
	case k.Kind < model.Directions:
		return f.enforced[k.Name], f.burst
	}
	return f.enforced[k.Name], 0
}

func (f *fileQuotas) enforcesSame(other *fileQuotas) bool {
	return f.burst == other.burst && maps.Equal(f.enforced, other.enforced)
}

// baseQuotas holds the quotas from files. It is never modified.
type baseQuotas struct {
	// users is the enforced quotas of the credentials file. There may be 100,000 of them, and a name is a
	// much smaller key than an entity.
	users map[string]model.Limits
	// userRates is the byte rates of that file which have a mode or a burst.
	userRates map[string]*tenant.Rates
	policy    policy.BaseQuotas

	count         int           // distinct entities with an enforced quota
	observedCount int           // entities; one that both files observe counts twice
	longestBurst  time.Duration // of an enforced quota; 0 if all have the model's
	levels        [model.MaxLevels]bool
	prefixLengths [model.MaxPrefix + 1]bool
}

func newBaseQuotas(m *model.Model, users map[string]model.Limits, userRates map[string]*tenant.Rates, file policy.BaseQuotas) *baseQuotas {
	b := &baseQuotas{users: users, userRates: userRates, policy: file, count: len(users), observedCount: len(file.Observed)}
	use := func(entity kafka.Entity) {
		b.levels[m.LevelOf(entity)] = true
		if entity.ClientID.Prefix {
			b.prefixLengths[len(entity.ClientID.Name)] = true
		}
	}
	if len(users)+len(userRates) > 0 {
		use(kafka.UserEntity(""))
	}
	for entity := range file.Quotas {
		use(entity)
		if !b.isInCredentials(entity) {
			b.count++
		}
	}
	for entity := range file.Observed {
		use(entity)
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
	return b
}

// files returns an entity's quotas in the order of fileSources.
func (b *baseQuotas) files(entity kafka.Entity) (files [len(fileSources)]fileQuotas) {
	if isUser(entity) {
		files[0] = credentialQuotas(b.users[entity.User.Name], b.userRates[entity.User.Name])
	}
	if b.policy.CountQuotas() > 0 {
		files[1] = fileQuotas{b.policy.Quotas[entity], b.policy.Bursts[entity], b.policy.Observed[entity]}
	}
	return files
}

// isUser reports whether an entity is one named user.
func isUser(entity kafka.Entity) bool { return model.OwnerTypeOf(entity) == model.OwnerUser }

func (b *baseQuotas) isInCredentials(entity kafka.Entity) bool {
	return isUser(entity) && b.users[entity.User.Name] != nil
}

// has reports whether a file gives an entity an enforced quota.
func (b *baseQuotas) has(entity kafka.Entity) bool {
	return b.isInCredentials(entity) || b.policy.Quotas[entity] != nil
}

// entities yields each entity with an enforced quota once.
func (b *baseQuotas) entities(yield func(kafka.Entity) bool) {
	for user := range b.users {
		if !yield(kafka.UserEntity(user)) {
			return
		}
	}
	for entity := range b.policy.Quotas {
		if !b.isInCredentials(entity) && !yield(entity) {
			return
		}
	}
}

// observedEntities yields each entity with an observed quota, once for each file.
func (b *baseQuotas) observedEntities(yield func(kafka.Entity) bool) {
	for user, rates := range b.userRates {
		if rates.Observe && !yield(kafka.UserEntity(user)) {
			return
		}
	}
	maps.Keys(b.policy.Observed)(yield)
}

// fileName names a source for people.
func fileName(source string) string {
	if source == report.SourceBase {
		return "credentials file"
	}
	return "policy file"
}
