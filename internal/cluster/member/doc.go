// Package member makes a broker part of a cluster. It registers the broker, renews its
// lease, loads and hands over its logs, and reports who leads what. On the broker with
// the oldest registration, it also runs the controller, which assigns the logs.
//
// # Ownership
//
// A session is one registration, named by a random incarnation. A log changes owner in
// two ways, and both raise its leader epoch:
//
//   - Failover: the controller reassigns the log, on the condition that the owner's
//     incarnation is no longer registered.
//   - Handover: the controller names a target. The owner releases the log and then
//     transfers it. A release is never undone: if the request is withdrawn, the owner
//     leaves the log without an owner, and the controller assigns it again.
//
// The new owner marks the log as loaded, and only then do brokers advertise it. Requests may
// wait for that; see Member.Moving.
//
// Every write compares the writer's registration and the revision of the key that it
// changes. A write that arrives late or twice therefore has no effect, and an unknown
// outcome needs no resolution: the next pass starts from what the watch reports.
//
// Safety does not depend on clocks. A broker stops serving shortly before its lease can
// expire only so that clients move on. A fenced broker drops all logs and starts a new
// session.
package member
