// Package tenantplan says what a change of stored tenants does, before it is made.
//
// Make asks the real authorizer, namespaces and quota policy about the state before and after the
// change, and reports the differences. It has no rules of access of its own.
//
// # Guarantees
//
//  1. For the users that the broker knows and the resources that exist, a plan has every right
//     that is gained or lost, and no other. A plan that would take too long says so.
//  2. The effects that stop a command are always computed, and are the last to be left out of an
//     encoded plan.
//  3. Make reads only immutable state, and changes nothing.
//
// A broker knows only its own connections, groups and transactional IDs. The plan of a cluster is
// the Merge of those of all brokers.
package tenantplan
