package quota

import (
	"net/netip"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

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
		address, _ = model.ParseAddress(entity.IP.Name)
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
