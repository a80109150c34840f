package quota

import "kaasd/internal/kafka"

// matchMode is how a level matches one component of an entity.
type matchMode uint8

const (
	absent matchMode = iota
	byName
	byDefault
)

func (p matchMode) of(name string) kafka.EntityName {
	switch p {
	case byName:
		return kafka.Named(name)
	case byDefault:
		return kafka.EntityName{Present: true, Default: true}
	}
	return kafka.EntityName{}
}

func matchModeOf(n kafka.EntityName) matchMode {
	switch {
	case !n.Present:
		return absent
	case n.Default:
		return byDefault
	}
	return byName
}

// level is one step of Kafka's quota precedence. For each key, the first level with a
// value applies. user, clientID and ip describe the entity that stores the value; owner
// determines which clients share a bucket.
type level struct {
	name               string
	user, clientID, ip matchMode
	owner              ownerType
}

// levelNone is the level reported for clients without a quota.
const levelNone = "none"

// noLevel is the index for levelNone and for entities that the model does not support.
const noLevel int8 = -1

// isForIP reports whether the level limits addresses instead of clients.
func (l *level) isForIP() bool { return l.ip != absent }

// stored returns the entity that holds the quotas of a client at this level.
func (l *level) stored(user, clientID string) kafka.Entity {
	return kafka.Entity{User: l.user.of(user), ClientID: l.clientID.of(clientID)}
}

// ownsBucket reports whether the entity that stores the value also owns the bucket.
func (l *level) ownsBucket() bool {
	return l.user != byDefault && l.clientID != byDefault && l.ip != byDefault
}

// appliesTo reports whether the level can apply to all clients of owner, that is,
// whether it needs only names that they share.
func (l *level) appliesTo(owner kafka.Entity) bool {
	return l.ip == absent &&
		(l.user != byName || owner.User.Present) && (l.clientID != byName || owner.ClientID.Present)
}

// levelOf returns the level whose quotas are stored under e, or noLevel.
func (m *Model) levelOf(e kafka.Entity) int8 {
	for i := range m.levels {
		l := &m.levels[i]
		if l.user == matchModeOf(e.User) && l.clientID == matchModeOf(e.ClientID) && l.ip == matchModeOf(e.IP) {
			return int8(i)
		}
	}
	return noLevel
}

func (m *Model) levelName(i int8) string { return m.levels[i].name }

// matchClient returns, for each kind, the account whose quota applies to a client, or
// nil. The caller holds mu.
func (e *Enforcer) matchClient(user, clientID string) (by [kinds]*account) {
	for i := range e.model.levels {
		l := &e.model.levels[i]
		if e.countByLevel[i] == 0 || l.isForIP() {
			continue
		}
		a := e.accounts.get(l.stored(user, clientID))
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
func (e *Enforcer) matchOwner(owner kafka.Entity, k Kind) (by *account) {
	typ := ownerTypeOf(owner)
	switch typ {
	case ownerAddress:
		return e.matchAddressOwner(owner)
	case ownerNone: // the overflow bucket of a default entity
		if a := e.accounts.get(owner); a != nil && a.limits[k] > 0 {
			return a
		}
		return nil
	}
	for i := range e.model.levels {
		l := &e.model.levels[i]
		if e.countByLevel[i] == 0 || !l.appliesTo(owner) {
			continue
		}
		a := e.accounts.get(l.stored(owner.User.Name, owner.ClientID.Name))
		if a == nil || a.limits[k] == 0 {
			continue
		}
		if l.owner == typ {
			return a
		}
		return nil
	}
	return nil
}
