package turns

// Tenant is the key of every queue: work with equal keys shares one part of a resource.
//
// The zero Tenant is a connection that has not logged in, or a topic without an owner. On the CPU it
// takes no turns. There and in a ByteQueue, all tenants with a ClientID divide one part among them.
type Tenant struct {
	Pool, User, ClientID string
	Weight               float64 // positive for the tenant of a connection

	own string // see Own
}

// Urgent is the tenant of work that everyone depends on. In Slots it goes before the other tenants.
var Urgent = Own("urgent")

// Own returns the key of one kind of the broker's own work. It equals no client's key.
func Own(work string) Tenant { return Tenant{own: work} }

// Whole returns the key that all client IDs of t share, without a weight.
func (t Tenant) Whole() Tenant { return Tenant{Pool: t.Pool, User: t.User, own: t.own} }
