// Package epoch implements the membership that consumer, share and streams groups
// have in common (KIP-848). It has no goroutines, clock or I/O.
//
// Three epochs order a rebalance:
//
//   - The group epoch rises when members, subscriptions or topics change.
//   - The assignment epoch is the group epoch for which the target assignment was
//     computed.
//   - A member's epoch is the assignment epoch that it has reached. It gets there
//     by revoking what it does not keep. It receives each new partition once the
//     previous owner has released it, so no partition has two owners.
//
// A protocol embeds Group and handles a heartbeat in these steps: Find validates the
// sender, Put records what it sent, SetTarget stores a new assignment if one is due,
// and Reconcile moves the member toward its target. Only Find and Put fail, and a
// failure changes nothing.
package epoch
