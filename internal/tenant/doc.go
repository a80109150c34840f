// Package tenant accounts for what each tenant holds, and decides whether it may hold more.
// A tenant is a pool of the quota policy, which includes the stored tenants, or a user in no pool.
//
// # Holdings
//
// A component opens one Holding for each piece of state, such as a topic, a group or a
// connection, and closes it when the state goes. It calls Reserve or Probe before the state
// grows, and Add or Set for changes that cannot be rejected, such as loading stored state.
//
// Components store a piece's Owner, never its tenant. The Ledger resolves owners with the
// current Policy, and moves each Holding when the policy changes. It persists nothing.
//
// # Rules
//
// Growth is rejected for one of three causes, in this order:
//
//  1. Limited: the pool would exceed a limit of the policy. In observe mode this is only
//     counted and logged.
//  2. Full: all tenants together would exceed the resource's Budget.
//  3. Unfair: the tenant would leave less of the Budget free than limit.FairReserve. This
//     rule is off for a lone tenant, so a single-tenant broker keeps its full capacity.
//     For Storage, it is off until another tenant holds some, and a large tenant keeps
//     the space that it regularly uses; see kept.go.
//
// Unowned and exempt state is counted, and only a full budget rejects it. Unowned state is
// not a second tenant, so an upgrade does not turn rule 3 on.
//
// For rules 2 and 3, a stored tenant keeps a few connections free; see allowance.go.
//
// In a cluster, rule 1 applies to what the pool holds on all brokers; see Cluster.
//
// # Lock order
//
// Cluster.mu, Ledger.mu, then Holding.mu, then pot.reserving. All are taken after any lock of a caller.
// Probe takes no lock unless it rejects, and Add takes only its own Holding's.
package tenant
