package kafka

import "strings"

// The entity types of client quotas (KIP-546, KIP-612).
const (
	EntityUser     = "user"
	EntityClientID = "client-id"
	EntityIP       = "ip"
)

// EntityClientIDPrefix is Redpanda's entity type for the client IDs that begin with a name. It
// takes the place of EntityClientID in an entity, and has no default.
const EntityClientIDPrefix = "client-id-prefix"

// The quota keys (KIP-13, KIP-124, KIP-599, KIP-612).
const (
	ProducerByteRate       = "producer_byte_rate"       // bytes per second
	ConsumerByteRate       = "consumer_byte_rate"       // bytes per second
	RequestPercentage      = "request_percentage"       // percent of one thread
	ControllerMutationRate = "controller_mutation_rate" // partitions per second
	ConnectionCreationRate = "connection_creation_rate" // connections per second
)

// EntityName is one component of an entity: absent, the default, a name or a prefix.
// The literal name "<default>" is an ordinary name.
type EntityName struct {
	Present bool
	Default bool   // the default entity of its type; Name is empty
	Prefix  bool   // Name is the beginning of a client ID
	Name    string // raw bytes, not necessarily UTF-8
}

// Named returns the component with the given name.
func Named(name string) EntityName { return EntityName{Present: true, Name: name} }

// Prefixed returns the component for the client IDs that begin with prefix.
func Prefixed(prefix string) EntityName { return EntityName{Present: true, Prefix: true, Name: prefix} }

// Entity is what a client quota applies to. It can be used as a map key.
type Entity struct{ User, ClientID, IP EntityName }

// UserEntity returns the entity of a named user.
func UserEntity(name string) Entity { return Entity{User: Named(name)} }

// ClientIDType returns the entity type of e.ClientID.
func (e Entity) ClientIDType() string {
	if e.ClientID.Prefix {
		return EntityClientIDPrefix
	}
	return EntityClientID
}

// String formats the entity for logs and errors, for example "user alice, client-id c1"
// or "user-default".
func (e Entity) String() string {
	var parts []string
	for _, c := range []struct {
		kind string
		name EntityName
	}{{EntityUser, e.User}, {e.ClientIDType(), e.ClientID}, {EntityIP, e.IP}} {
		switch {
		case !c.name.Present:
		case c.name.Default:
			parts = append(parts, c.kind+"-default")
		default:
			parts = append(parts, c.kind+" "+c.name.Name)
		}
	}
	return strings.Join(parts, ", ")
}
