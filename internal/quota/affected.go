package quota

import (
	"sync"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// affected is the set of owners and clients that a quota change may affect.
type affected struct {
	allClients bool
	addresses  bool
	byName     bool                 // an entity has exactly one name
	changed    []*account           // of the changed entities
	firstLevel int8                 // the changed level with the highest precedence; earlier levels are unaffected
	names      func() affectedNames // built on first use, which most changes do not have
}

// affectedNames indexes the changed entities that have a name.
type affectedNames struct {
	users, clients map[string]bool
	pairs          map[[2]string]bool // user and client ID
}

// affectedBy returns what a change affects. An entity that names only a user affects all of
// that user's client IDs, and vice versa. An entity that consists of defaults affects
// all clients. A prefix counts as a default client ID, which matches more.
func affectedBy(changed []*account) affected {
	s := affected{changed: changed, firstLevel: model.MaxLevels}
	s.names = sync.OnceValue(func() affectedNames { return namesOf(changed) })
	for _, a := range changed {
		s.firstLevel = min(s.firstLevel, a.level)
		switch user, client := model.IsNamed(a.owner.User), namesClientID(a.owner); {
		case a.owner.IP.Present:
			s.addresses = true
		case !user && !client:
			s.allClients = true
		case user != client:
			s.byName = true
		}
	}
	return s
}

func namesClientID(e kafka.Entity) bool { return model.IsNamed(e.ClientID) && !e.ClientID.Prefix }

func namesOf(changed []*account) affectedNames {
	n := affectedNames{make(map[string]bool, len(changed)), map[string]bool{}, map[[2]string]bool{}}
	for _, a := range changed {
		switch e := &a.owner; {
		case model.IsNamed(e.User) && namesClientID(*e):
			n.pairs[[2]string{e.User.Name, e.ClientID.Name}] = true
		case model.IsNamed(e.User):
			n.users[e.User.Name] = true
		case namesClientID(*e):
			n.clients[e.ClientID.Name] = true
		}
	}
	return n
}

func (s *affected) includesOwner(owner kafka.Entity) bool {
	if owner.IP.Present {
		return s.addresses
	}
	n := s.names()
	byUser := model.IsNamed(owner.User) && n.users[owner.User.Name]
	byClient := namesClientID(owner) && n.clients[owner.ClientID.Name]
	return s.allClients || byUser || byClient
}

// includesClient reports whether the change may give a client another limit or another bucket.
func (s *affected) includesClient(user, clientID string) bool {
	n := s.names()
	return s.allClients || n.users[user] || n.clients[clientID] || n.pairs[[2]string{user, clientID}]
}

// updateAffected sets every bucket in s to its effective limit. The caller holds mu.
func (e *Enforcer) updateAffected(s affected, now int64) {
	for _, a := range s.changed {
		e.updateAccount(a, s.firstLevel, now)
	}
	if s.allClients || s.addresses || e.accounts.pairs > 0 && s.byName {
		for _, a := range e.accounts.all {
			if s.includesOwner(a.owner) {
				e.updateAccount(a, s.firstLevel, now)
			}
		}
		return
	}
	for _, a := range s.changed { // a name with a default also affects that name's own account
		switch entity := &a.owner; {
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
