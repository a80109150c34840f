// Package fetchsession implements incremental fetch sessions (KIP-227).
//
// A session remembers the partitions that a consumer reads, so that requests and
// responses list only those that changed. It is not tied to a connection. The
// session epoch of a request selects the mode:
//
//	-1  full fetch; closes the given session
//	 0  full fetch; closes the given session and may create a new one
//	 n  incremental fetch; n counts from 1 and wraps around to 1
//
// # Idle partitions
//
// A fetch visits only the active partitions of its session. A partition becomes idle when a
// response leaves the consumer at its end. The session then watches its log, and makes it
// active again
//
//   - when the log reports a change: records, a moved offset, a failure, a new leader or the
//     deletion of the topic;
//   - when a request lists it;
//   - when a request has another View, for example after a change of the ACLs.
//
// The handler looks up and authorizes every partition that it reads, so no record is ever sent
// because of an earlier decision. A partition stays active until Finish, so a fetch that is
// throttled or loses its connection loses no change.
//
// # Locks
//
// The order is session.mu, the locks of a log, inbox.mu. Cache.mu is never held with these.
package fetchsession
