package quota

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// dnsTimeout limits the total time to resolve the host names of one request.
const dnsTimeout = 5 * time.Second

// resolveHosts sets the address of each named ip entity. A stored name that no longer
// resolves keeps its old address, so that its quota can be removed. No lock is held
// during DNS lookups.
func (e *Enforcer) resolveHosts(ctx context.Context, changes []change) {
	ctx, cancel := context.WithTimeout(ctx, dnsTimeout)
	defer cancel()
	for i := range changes {
		c := &changes[i]
		if c.result.Err != nil || !model.IsNamed(c.entity.IP) {
			continue
		}
		var found bool
		if c.address, found = e.resolveName(ctx, c.entity.IP.Name); found {
			continue
		}
		e.mu.RLock()
		c.address, found = e.addresses[c.entity]
		e.mu.RUnlock()
		if !found {
			c.result.Err = kafka.Errorf(kafka.InvalidRequest, "%q is not a valid IP or resolvable host", c.entity.IP.Name)
		}
	}
}

func (e *Enforcer) resolveName(ctx context.Context, name string) (netip.Addr, bool) {
	if a, ok := model.ParseAddress(name); ok {
		return a, true
	}
	if !model.IsHost(name) {
		return netip.Addr{}, false
	}
	waited := beginWait(ctx)
	all, err := e.lookup(ctx, "ip", name)
	waited()
	if err != nil || len(all) == 0 {
		return netip.Addr{}, false
	}
	// Like Java, use the first address and prefer IPv4.
	if i := slices.IndexFunc(all, func(a netip.Addr) bool { return a.Unmap().Is4() }); i >= 0 {
		return model.Canonical(all[i]), true
	}
	return model.Canonical(all[0]), true
}

// setAddress records what an ip entity resolves to. The zero address removes the record.
// The caller holds mu.
func (e *Enforcer) setAddress(entity kafka.Entity, address netip.Addr) {
	if old, exists := e.addresses[entity]; exists {
		delete(e.addresses, entity)
		rest := slices.DeleteFunc(e.aliases[old], func(o kafka.Entity) bool { return o == entity })
		if e.aliases[old] = rest; len(rest) == 0 {
			delete(e.aliases, old)
		}
	}
	if address.IsValid() {
		e.addresses[entity] = address
		e.aliases[address] = append(e.aliases[address], entity)
	}
}

// matchAddressOwner is matchAddress for an entity. It returns nil for a host name,
// because the bucket belongs to the resolved address.
func (e *Enforcer) matchAddressOwner(owner kafka.Entity) (by *account) {
	address, err := netip.ParseAddr(owner.IP.Name)
	if err != nil {
		return nil
	}
	return e.matchAddress(address)
}

// matchAddress returns the account whose quota applies to an address: the lowest among
// the entities that resolve to it, else the ip default, else nil. The caller holds mu.
func (e *Enforcer) matchAddress(address netip.Addr) *account {
	var by *account
	for _, entity := range e.aliases[address] {
		a := e.accounts.get(entity)
		if a != nil && a.limits[model.Connection] > 0 && (by == nil || a.limits[model.Connection] < by.limits[model.Connection]) {
			by = a
		}
	}
	if by != nil {
		return by
	}
	if a := e.accounts.get(model.IPDefault); a != nil && a.limits[model.Connection] > 0 {
		return a
	}
	return nil
}
