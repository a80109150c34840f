// Package share is the state machine of a share group (KIP-932): its members, their
// share sessions, and the delivery state of each partition. It has no goroutines or
// clock, and a Group does no I/O.
//
// Every offset below a partition's start offset is done. The in-flight offsets after
// it move between four states:
//
//	available -> acquired   a fetch locks the record and counts a delivery
//	acquired  -> available  release, lock expiry, or the end of the session
//	acquired  -> waiting    reject, or any of the above at the delivery limit
//	acquired  -> done       accept
//	waiting   -> done       its dead letter is durable or dropped; at once without a target
//	available -> done       marker, aborted record, gap in a batch, or removed from the log
//
// A fetch has three steps, so that the group is not locked while the log is read or a
// quota is checked. Group.Locate returns where to read, NewScan lists the batches
// there, and Group.Acquire locks the records that are still available. In a cluster,
// the leader of the partitions relays the first and last step (relay.go).
//
// Sessions, acquisitions and waiting are not persisted. After a restart, an acquired or
// waiting record is available with its previous delivery count, so records can repeat but
// none is skipped.
package share
