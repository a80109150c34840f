// Package stored defines the tenants that the metadata log stores, and finds the tenant of
// a user or a name.
//
// A stored tenant is a pool with another source: the cluster-wide broker configs
// kaasd.tenant.NAME.KEY instead of the policy file. It also has a prefix and admins, which
// the authorizer and the handlers use. The keys kaasd.broker.KEY set the broker total.
//
// # Guarantees
//
// In a Set whose tenants have all passed Check:
//
//  1. A user is a member of at most one tenant, and a super user of none.
//  2. No prefix begins another, even with '.' and '_' counted as equal. A topic, group or
//     transactional ID therefore has at most one owner.
//  3. No prefix matches an internal topic.
//
// Load and Set.With depend on no setting of a broker, so that every broker replays the
// metadata log to the same tenants. Load does not look for mistakes: the log keeps values that
// were corrected long ago, and a new check must not keep a broker from starting.
package stored
