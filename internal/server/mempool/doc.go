// Package mempool bounds the memory of in-flight requests. A Pool only counts
// bytes; Buffer provides the memory.
//
// A request holds a Reservation, which grows as its data arrives. One
// reservation may take a quarter of the pool, and all large ones together three
// quarters, so small requests need not wait for large ones.
//
// A reservation that cannot grow waits. The owner that holds the least memory is
// served first, and within an owner the oldest reservation. A client with many
// connections therefore delays others only briefly per growth step.
//
// Partial reservations could fill the pool and deadlock. To prevent this, the
// first waiter gets the overflow slot: it no longer counts against the pool and
// may grow freely. Total memory stays below the limit plus one request.
//
// Parked requests, such as long-polling fetches, hold memory without making
// progress. A Reclaimer selects those that must finish early.
package mempool
