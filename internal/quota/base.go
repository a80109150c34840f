package quota

import (
	"maps"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// baseQuotas holds the quotas from files. Its maps are never modified.
type baseQuotas struct {
	// users is from the credentials file. There may be 100,000 of them, and a name is a
	// much smaller key than an entity.
	users map[string]model.Limits
	// policy is from the policy file, with users laid over it key by key.
	policy map[kafka.Entity]model.Limits
	count  int // distinct entities
}

func newBaseQuotas(users map[string]model.Limits, policy map[kafka.Entity]map[string]float64) baseQuotas {
	b := baseQuotas{users: users, policy: make(map[kafka.Entity]model.Limits, len(policy)), count: len(users)}
	for entity, limits := range policy {
		b.policy[entity] = maps.Clone(limits)
		if own := b.credentials(entity); own != nil {
			maps.Copy(b.policy[entity], own)
		} else {
			b.count++
		}
	}
	return b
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
