package quota

import (
	"net/netip"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/policy"
)

func (e *Enforcer) setPolicyQuotas(quotas policy.BaseQuotas) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.rebuildBase(newBaseQuotas(e.base.users, e.base.userRates, quotas))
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
