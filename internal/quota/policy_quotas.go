package quota

import (
	"errors"
	"fmt"
	"net/netip"

	"kaasd/internal/kafka"
)

// CheckQuota returns an error unless the model accepts a base quota. It is a
// policy.QuotaChecker.
func (m Model) CheckQuota(entity kafka.Entity, key string, value float64) error {
	_, err := m.parseEntity(components(entity))
	if err == nil {
		err = m.checkOps(entity, []Op{{Key: key, Value: value}})
	}
	if err != nil {
		return errors.New(err.Message)
	}
	if _, ok := parseAddress(entity.IP.Name); isNamed(entity.IP) && !ok {
		return fmt.Errorf("%q is not an IP address", entity.IP.Name)
	}
	return nil
}

func (e *Enforcer) setPolicyQuotas(quotas map[kafka.Entity]map[string]float64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.policyQuotas = quotas
	e.rebuildBase(e.base.users)
}

// useBaseAddress updates the address of an ip entity that has no override. Base
// quotas name only literal addresses. The caller holds mu.
func (e *Enforcer) useBaseAddress(entity kafka.Entity) {
	var address netip.Addr
	if len(e.base.get(entity)) > 0 {
		address, _ = parseAddress(entity.IP.Name)
	}
	e.setAddress(entity, address)
}

// baseFile names the file that a base quota comes from, for error messages.
func (e *Enforcer) baseFile(entity kafka.Entity, key string) string {
	e.mu.RLock()
	defer e.mu.RUnlock()
	if _, ok := e.base.credentials(entity)[key]; ok {
		return "credentials file"
	}
	return "policy file"
}
