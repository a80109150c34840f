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
//
// # Crashes
//
// A registration ends with its lease, or earlier by an eviction. The kernel of a crashed broker
// closes its connections, so each broker keeps a call open to each other one:
//
//  1. If the connection is closed after a call was answered, the broker suspects that incarnation,
//     at most once per lease. Silence makes no suspect, so a paused broker has its whole lease.
//  2. The suspect's logs count as moving. Clients notice a crash as early as brokers do, and some
//     back off for seconds if they are given the dead leader again.
//  3. The broker dials again, and goes on only if it is refused or finds another process.
//  4. A firewall can refuse too, so it writes a challenge to etcd. A live suspect deletes that.
//  5. After 200 ms plus three times the duration of that write, it deletes the suspect's
//     registration, if the challenge is unchanged and both are still registered.
//
// Any response of the suspect ends the suspicion, and so does moveWindow.
//
// A wrong eviction is as safe as a revoked lease, because every commit compares the registration.
// If the evicted broker cannot reach etcd, it serves outdated reads until its lease would have ended.
package member
