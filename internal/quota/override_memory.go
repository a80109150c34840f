package quota

import (
	"kaasd/internal/kafka"
)

// The estimated memory of an override, including its copy in the Store and one
// bucket per value.
const (
	entityOverhead = 512
	valueOverhead  = 256
)

// overrideSize returns the bytes that an override counts against Options.OverrideMemory.
func overrideSize(e kafka.Entity, values int) int {
	if values == 0 {
		return 0
	}
	return len(e.User.Name) + len(e.ClientID.Name) + len(e.IP.Name) + entityOverhead + valueOverhead*values
}

// expiringSize is overrideSize for expiring values, which also hold their author and times.
func expiringSize(e kafka.Entity, values int) int { return overrideSize(e, 3*values) }

// OverrideBytes returns how much of Options.OverrideMemory is in use.
func (e *Enforcer) OverrideBytes() int64 {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return int64(e.overrideBytes)
}

// checkMemory returns how many bytes c adds to used, or an error if they do not
// fit. A change that adds nothing always passes, even above the budget.
func (e *Enforcer) checkMemory(c *change, used int) (growth int, err *kafka.Error) {
	growth = overrideSize(c.entity, len(c.next)) - overrideSize(c.entity, len(c.stored))
	growth += expiringSize(c.entity, len(c.nextExpiring)) - expiringSize(c.entity, len(c.expiring))
	switch name, entityType := longestName(c.entity); {
	case growth <= 0:
	case len(c.stored) == 0 && len(name) > kafka.MaxName:
		return 0, kafka.Errorf(kafka.InvalidRequest,
			"the %s %.64q~ has %d bytes, which exceeds the maximum of %d for a quota entity", entityType, name, len(name), kafka.MaxName)
	case !e.options.Overdraft.Allows(int64(used+growth), e.options.OverrideMemory):
		return 0, kafka.Errorf(kafka.PolicyViolation,
			"quotas set through the API would exceed their memory budget of %d bytes (%d per entity, %d per value, plus names); "+
				"raise memory.limit, remove some, or use a default quota or the credentials file", e.options.OverrideMemory, entityOverhead, valueOverhead)
	}
	return growth, nil
}

func longestName(e kafka.Entity) (name, entityType string) {
	name, entityType = e.User.Name, kafka.EntityUser
	if len(e.ClientID.Name) > len(name) {
		name, entityType = e.ClientID.Name, kafka.EntityClientID
	}
	if len(e.IP.Name) > len(name) {
		name, entityType = e.IP.Name, kafka.EntityIP
	}
	return name, entityType
}
