package model

// Kind is the resource that a quota limits. Each kind has its own bucket.
type Kind uint8

// The kinds of quota.
const (
	Produce    Kind = iota // producer_byte_rate: request bytes
	Fetch                  // consumer_byte_rate: response bytes
	Request                // request_percentage: nanoseconds of request time
	Mutation               // controller_mutation_rate: partitions created and deleted
	Connection             // connection_creation_rate: connections from an address

	Kinds = 5
	// Directions is the number of kinds that count bytes: Produce and Fetch.
	Directions = 2
)

var kindNames = [Kinds]string{"produce", "fetch", "request", "mutation", "connection"}

// String returns the value of the "quota" metric label.
func (k Kind) String() string { return kindNames[k] }
