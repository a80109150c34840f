package quota

import (
	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// visitLevel calls visit for the accounts of one level that match a client, in order of
// precedence. Only a level for prefixes has several. The caller holds mu.
func (e *Enforcer) visitLevel(level int, user, clientID string, visit func(*account)) {
	l := &e.model.Levels[level]
	if !l.IsForPrefix() {
		if a := e.accounts.get(l.Stored(user, clientID)); a != nil {
			visit(a)
		}
		return
	}
	for n := min(len(clientID), model.MaxPrefix); n > 0; n-- {
		if e.countByPrefix[level][n] == 0 {
			continue
		}
		if a := e.accounts.get(l.Stored(user, clientID[:n])); a != nil {
			visit(a)
		}
	}
}

// matchClient returns, for each kind, the account whose quota applies to a client, or
// nil. The caller holds mu.
func (e *Enforcer) matchClient(user, clientID string) (by [model.Kinds]*account) {
	for i := range e.model.Levels {
		if e.countByLevel[i] == 0 || e.model.Levels[i].IsForIP() {
			continue
		}
		e.visitLevel(i, user, clientID, func(a *account) {
			for k := range by {
				if by[k] == nil && a.limits[k] > 0 {
					by[k] = a
				}
			}
		})
	}
	return by
}

// matchAll returns the first account with a quota of kind k that matches all clients of an entity, or nil. The
// caller holds mu.
func (e *Enforcer) matchAll(entity kafka.Entity, k model.Kind) *account {
	for matching := range e.present().entities(entity) {
		if a := e.accounts.get(matching); a != nil && a.limits[k] > 0 {
			return a
		}
	}
	return nil
}

// matchOwner returns the account whose quota limits owner's bucket. Clients that a more specific
// quota matches use another bucket. It returns nil if no quota applies or if the quota assigns
// the clients to another owner. The caller holds mu.
func (e *Enforcer) matchOwner(owner kafka.Entity, k model.Kind) *account {
	typ := model.OwnerTypeOf(owner)
	switch typ {
	case model.OwnerAddress:
		return e.matchAddressOwner(owner)
	case model.OwnerNone: // the overflow bucket of a default entity
		if a := e.accounts.get(owner); a != nil && a.limits[k] > 0 {
			return a
		}
		return nil
	}
	by := e.matchAll(owner, k)
	if by == nil || e.model.Levels[by.level].Owner != typ {
		return nil
	}
	if owner.ClientID.Prefix && by.owner.ClientID != owner.ClientID { // a shorter prefix
		return nil
	}
	return by
}
