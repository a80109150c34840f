// Package backlog bounds what each tenant has appended to a disk's logs and is not yet synced.
//
// It holds the rules and does no I/O. A log reports what it has appended, written and synced
// (Partition), and writes when it is asked to (Log). Four rules keep a tenant that outruns the disk
// from delaying the syncs of others:
//
//  1. A log is written before its sync as soon as it has EarlySteps steps, and all logs of a tenant
//     but the smallest are once the tenant reaches half of its limit (early_write.go).
//  2. A tenant's producers wait while it has more unwritten bytes than the disk writes for it in half
//     a flush interval (admission.go).
//  3. Once they have waited, or a sync is overdue, they get half of the disk's rate until the backlog
//     is small enough for the syncs to catch up (pace.go).
//  4. They stop while one of its syncs is half an interval late, unless it has few unsynced bytes.
//     That bounds the age of a batch if the pace was not enough.
//
// The connections of a tenant that waits get equal bytes (turns.FlowQueue). One that uses less than
// that passes rules 2 to 4, so its delay does not grow with the length of a backfill.
//
// Bytes count for their writer, because an operator often creates the topics of several teams.
//
// Backlog.mu follows the locks of a log, and precedes only those of Options.Disk.
package backlog
