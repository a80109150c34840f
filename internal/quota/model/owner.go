package model

import (
	"kaasd/internal/kafka"
)

// OwnerType identifies which connections share a bucket. Default entities have
// OwnerNone.
type OwnerType uint8

const (
	OwnerNone       OwnerType = iota
	OwnerPair                 // all connections of one user and client ID
	OwnerUser                 // all clients of a user
	OwnerClient               // all clients with one client ID, of any user
	OwnerAddress              // all connections from an address
	OwnerUserPrefix           // all clients of one user whose IDs have a prefix
	OwnerPrefix               // all clients whose IDs have a prefix, of any user
)

// IsNamed reports whether n is a name or a prefix.
func IsNamed(n kafka.EntityName) bool { return n.Present && !n.Default }

// OwnerTypeOf returns which connections share the buckets of e.
func OwnerTypeOf(e kafka.Entity) OwnerType {
	switch {
	case IsNamed(e.IP):
		return OwnerAddress
	case e.ClientID.Prefix && IsNamed(e.User):
		return OwnerUserPrefix
	case e.ClientID.Prefix && !e.User.Present:
		return OwnerPrefix
	case IsNamed(e.User) && IsNamed(e.ClientID):
		return OwnerPair
	case IsNamed(e.User) && !e.ClientID.Present:
		return OwnerUser
	case IsNamed(e.ClientID) && !e.User.Present:
		return OwnerClient
	}
	return OwnerNone
}

// Of returns the owner of this type for a client. The type must not need a prefix.
func (s OwnerType) Of(user, clientID string) kafka.Entity {
	switch s {
	case OwnerUser:
		return kafka.UserEntity(user)
	case OwnerClient:
		return kafka.Entity{ClientID: kafka.Named(TruncateClientID(clientID))}
	}
	return kafka.Entity{User: kafka.Named(user), ClientID: kafka.Named(TruncateClientID(clientID))}
}

// maxOwnerName is the number of bytes of a client ID that distinguish owners. It bounds
// the memory per account, since IDs can be 32 KiB long, and lets the first bytes of a
// frame identify the bucket.
const maxOwnerName = 256

// TruncateClientID shortens a long client ID. IDs with the same result share their usage
// record, and their bucket under a default quota.
func TruncateClientID(clientID string) string {
	if len(clientID) <= maxOwnerName {
		return clientID
	}
	return clientID[:maxOwnerName] + "~"
}

// OwnerFor returns the owner of a client's bucket under a quota that is set on entity.
func (m *Model) OwnerFor(entity kafka.Entity, user, clientID string) kafka.Entity {
	return m.Levels[m.LevelOf(entity)].OwnerFor(entity, user, clientID)
}

// OwnerFor is Model.OwnerFor for an entity of this level.
func (l *Level) OwnerFor(entity kafka.Entity, user, clientID string) kafka.Entity {
	switch {
	case l.OwnsBucket():
		return entity
	case l.IsForPrefix():
		return kafka.Entity{User: kafka.Named(user), ClientID: entity.ClientID}
	}
	return l.Owner.Of(user, clientID)
}

// SharedBy describes the clients that share owner's buckets.
func SharedBy(owner kafka.Entity) string {
	switch OwnerTypeOf(owner) {
	case OwnerUser:
		return "all clients of " + owner.User.Name
	case OwnerClient:
		return "all clients " + describeClientID(owner.ClientID.Name)
	case OwnerUserPrefix:
		return "all clients of " + owner.User.Name + " whose client-id begins with " + owner.ClientID.Name
	case OwnerPrefix:
		return "all clients whose client-id begins with " + owner.ClientID.Name
	case OwnerAddress:
		return "all connections from " + owner.IP.Name
	}
	return "all connections of " + owner.User.Name + " " + describeClientID(owner.ClientID.Name)
}

func describeClientID(clientID string) string {
	if clientID == "" {
		return "without a client-id"
	}
	return "with client-id " + clientID
}
