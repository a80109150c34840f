package quota

import (
	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// matchClient returns, for each kind, the account whose quota applies to a client, or
// nil. The caller holds mu.
func (e *Enforcer) matchClient(user, clientID string) (by [model.Kinds]*account) {
	for i := range e.model.Levels {
		l := &e.model.Levels[i]
		if e.countByLevel[i] == 0 || l.IsForIP() {
			continue
		}
		a := e.accounts.get(l.Stored(user, clientID))
		if a == nil {
			continue
		}
		for k := range by {
			if by[k] == nil && a.limits[k] > 0 {
				by[k] = a
			}
		}
	}
	return by
}

// matchOwner returns the account whose quota limits owner's bucket. It skips levels that
// need a name the owner lacks, since clients matched there use another bucket. It
// returns nil if no quota applies or if the quota assigns the clients to another type of
// owner. The caller holds mu.
func (e *Enforcer) matchOwner(owner kafka.Entity, k model.Kind) (by *account) {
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
	for i := range e.model.Levels {
		l := &e.model.Levels[i]
		if e.countByLevel[i] == 0 || !l.AppliesTo(owner) {
			continue
		}
		a := e.accounts.get(l.Stored(owner.User.Name, owner.ClientID.Name))
		if a == nil || a.limits[k] == 0 {
			continue
		}
		if l.Owner == typ {
			return a
		}
		return nil
	}
	return nil
}
