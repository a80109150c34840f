package model

import (
	"kaasd/internal/kafka"
)

// matchMode is how a level matches one component of an entity.
type matchMode uint8

const (
	absent matchMode = iota
	byName
	byPrefix
	byDefault
)

func (p matchMode) of(name string) kafka.EntityName {
	switch p {
	case byName:
		return kafka.Named(name)
	case byPrefix:
		return kafka.Prefixed(name)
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
	case n.Prefix:
		return byPrefix
	}
	return byName
}

// Level is one step of Kafka's quota precedence. For each key, the first level with a
// value applies. user, ClientID and ip describe the entity that stores the value; owner
// determines which clients share a bucket.
type Level struct {
	Name               string
	user, clientID, ip matchMode
	Owner              OwnerType
}

// LevelNone is the level reported for clients without a quota.
const LevelNone = "none"

// NoLevel is the index for LevelNone and for entities that the model does not support.
const NoLevel int8 = -1

// IsForIP reports whether the level limits addresses instead of clients.
func (l *Level) IsForIP() bool { return l.ip != absent }

// NamesUser reports whether the level's entities are for one user each.
func (l *Level) NamesUser() bool { return l.user == byName }

// IsForPrefix reports whether the level matches client IDs by their beginning.
func (l *Level) IsForPrefix() bool { return l.clientID == byPrefix }

// Stored returns the entity that holds the quotas of a client at this level. If the level is for
// a prefix, clientID is that prefix.
func (l *Level) Stored(user, clientID string) kafka.Entity {
	return kafka.Entity{User: l.user.of(user), ClientID: l.clientID.of(clientID)}
}

// OwnsBucket reports whether the entity that stores the value also owns the bucket.
func (l *Level) OwnsBucket() bool {
	return l.user != byDefault && l.clientID != byDefault && l.ip != byDefault
}

// AppliesTo reports whether the level can apply to all clients of owner, that is,
// whether it needs only names that they share.
func (l *Level) AppliesTo(owner kafka.Entity) bool {
	hasUser := l.user != byName || IsNamed(owner.User)
	hasClientID := l.clientID != byName || matchModeOf(owner.ClientID) == byName
	hasPrefix := l.clientID != byPrefix || IsNamed(owner.ClientID)
	return l.ip == absent && hasUser && hasClientID && hasPrefix
}

// LevelOf returns the level whose quotas are stored under e, or NoLevel.
func (m *Model) LevelOf(e kafka.Entity) int8 {
	for i := range m.Levels {
		l := &m.Levels[i]
		if l.user == matchModeOf(e.User) && l.clientID == matchModeOf(e.ClientID) && l.ip == matchModeOf(e.IP) {
			return int8(i)
		}
	}
	return NoLevel
}

// LevelName returns the value of the "level" metric label.
func (m *Model) LevelName(i int8) string { return m.Levels[i].Name }
