// Package mempool bounds the memory of in-flight requests. A Pool only counts
// bytes; Buffer provides the memory.
//
// A request holds a Reservation, which grows as its data arrives. One
// reservation may take a quarter of the pool, and all large ones together three
// quarters, so small requests need not wait for large ones.
//
// A fleet on a narrow link can keep its memory for many seconds. A pool with a
// reserve therefore lets a reservation fill it only this far:
//
//	         its owner is light   it is fast, and its user is light   otherwise
//	small    16/16                14/16                               13/16
//	large    15/16                14/16                               12/16
//
// An owner is light if it then holds at most an eighth of the pool. For a small
// reservation only its other small ones count, so it still passes large ones.
// One whose bytes have all arrived may use the middle column too (Pool.Arrived).
// Without Reservation.Fast, the application in the row crowd-beside-sibling of the
// table of links (test/e2e/goodput) waits 15 s for its tenant's fleet.
//
// A reservation that cannot grow waits. The owner that holds the least memory is
// served first, and within an owner the oldest reservation. A client with many
// connections therefore delays others only briefly per growth step. The
// users of a tenant are one owner, and share its turns by the same rule. After a
// timeout, a few of its newest go first (overtake.go).
//
// Partial reservations could fill the pool and deadlock. To prevent this, the
// first waiter gets the overflow slot: it no longer counts against the pool and
// may grow freely. Total memory stays below the limit plus one request.
//
// Parked requests, such as long-polling fetches, hold memory without making
// progress. A Reclaimer selects those that must finish early. Pool.SelectSlow does
// that for requests that arrive slowly.
package mempool
