package quota

import (
	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// scope is the set of owners and clients that a quota change may affect.
type scope struct {
	allClients     bool
	addresses      bool
	users, clients map[string]bool
	pairs          map[[2]string]bool // user and client ID
	entities       []kafka.Entity     // the changed entities
	firstLevel     int8               // the changed level with the highest precedence; earlier levels are unaffected
}

// scopeOf returns the scope of a change. An entity that names only a user affects all of
// that user's client IDs, and vice versa. An entity that consists of defaults affects
// all clients.
func scopeOf(m *model.Model, changed []kafka.Entity) scope {
	s := scope{users: make(map[string]bool, len(changed)), clients: map[string]bool{}, pairs: map[[2]string]bool{}, entities: changed, firstLevel: model.MaxLevels}
	for _, e := range changed {
		s.firstLevel = min(s.firstLevel, m.LevelOf(e))
		switch {
		case e.IP.Present:
			s.addresses = true
		case !model.IsNamed(e.User) && !model.IsNamed(e.ClientID):
			s.allClients = true
		case model.IsNamed(e.User) && !model.IsNamed(e.ClientID):
			s.users[e.User.Name] = true
		case model.IsNamed(e.ClientID) && !model.IsNamed(e.User):
			s.clients[e.ClientID.Name] = true
		default:
			s.pairs[[2]string{e.User.Name, e.ClientID.Name}] = true
		}
	}
	return s
}

func (s *scope) includesOwner(owner kafka.Entity) bool {
	if owner.IP.Present {
		return s.addresses
	}
	return s.allClients || model.IsNamed(owner.User) && s.users[owner.User.Name] || model.IsNamed(owner.ClientID) && s.clients[owner.ClientID.Name]
}

// includesClient reports whether the change may give a client another limit or another bucket.
func (s *scope) includesClient(user, clientID string) bool {
	return s.allClients || s.users[user] || s.clients[clientID] || s.pairs[[2]string{user, clientID}]
}

// updateScope sets every bucket in s to its effective limit. The caller holds mu.
func (e *Enforcer) updateScope(s scope, now int64) {
	for _, entity := range s.entities {
		e.updateAccount(e.accounts.get(entity), s.firstLevel, now)
	}
	if s.allClients || s.addresses || e.accounts.pairs > 0 && len(s.users)+len(s.clients) > 0 {
		for _, a := range e.accounts.all {
			if s.includesOwner(a.owner) {
				e.updateAccount(a, s.firstLevel, now)
			}
		}
		return
	}
	for _, entity := range s.entities { // a name with a default also affects that name's own account
		switch {
		case model.IsNamed(entity.User) && entity.ClientID.Default:
			e.updateAccount(e.accounts.users[entity.User.Name], s.firstLevel, now)
		case model.IsNamed(entity.ClientID) && entity.User.Default:
			e.updateAccount(e.accounts.clients[entity.ClientID.Name], s.firstLevel, now)
		}
	}
}

// updateAccount updates the buckets that a change at level from or later can affect, and
// creates those that the account's own quotas need.
func (e *Enforcer) updateAccount(a *account, from int8, now int64) {
	if a == nil {
		return
	}
	owns := model.OwnerTypeOf(a.owner)
	for k, b := range a.buckets {
		if b != nil && b.Level < from && b.IsLimited() {
			continue
		}
		if b != nil || a.limits[k] > 0 && owns != model.OwnerNone && owns != model.OwnerAddress {
			e.updateBucket(a, model.Kind(k), now)
		}
	}
}
