package quota

import "kaasd/internal/kafka"

// ownerType identifies which connections share a bucket. Default entities have
// ownerNone.
type ownerType uint8

const (
	ownerNone    ownerType = iota
	ownerPair              // all connections of one user and client ID
	ownerUser              // all clients of a user
	ownerClient            // all clients with one client ID, of any user
	ownerAddress           // all connections from an address
)

func isNamed(n kafka.EntityName) bool { return n.Present && !n.Default }

func ownerTypeOf(e kafka.Entity) ownerType {
	switch {
	case isNamed(e.IP):
		return ownerAddress
	case isNamed(e.User) && isNamed(e.ClientID):
		return ownerPair
	case isNamed(e.User) && !e.ClientID.Present:
		return ownerUser
	case isNamed(e.ClientID) && !e.User.Present:
		return ownerClient
	}
	return ownerNone
}

// of returns the owner of this type for a client.
func (s ownerType) of(user, clientID string) kafka.Entity {
	switch s {
	case ownerUser:
		return kafka.UserEntity(user)
	case ownerClient:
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

// ownerFor returns the owner of a client's bucket under a quota that is set on entity.
func (m *Model) ownerFor(entity kafka.Entity, user, clientID string) kafka.Entity {
	if l := &m.levels[m.levelOf(entity)]; !l.ownsBucket() {
		return l.owner.of(user, clientID)
	}
	return entity
}

// sharedBy describes the clients that share owner's buckets.
func sharedBy(owner kafka.Entity) string {
	switch ownerTypeOf(owner) {
	case ownerUser:
		return "all clients of " + owner.User.Name
	case ownerClient:
		return "all clients " + describeClientID(owner.ClientID.Name)
	case ownerAddress:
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
