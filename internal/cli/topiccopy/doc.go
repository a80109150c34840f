// Package topiccopy copies topics with their configs and their groups' positions, from a single
// node's backup or from a Kafka cluster. It is an ordinary client of the target.
//
//  1. Plan changes nothing. It checks the groups, the configs and retention, and that the
//     records which a target already has are the first of its source.
//  2. The target gets configs under which it rejects, restamps and deletes no record.
//  3. An idempotent producer appends the remaining committed records. Each batch must get the
//     offset that follows the previous one, so the n-th record's offset is known, and with it
//     each group's new position.
//  4. The target is read back, and compared with a checksum of what was read from the source.
//     The source is read only once, so it may compact meanwhile.
//  5. The groups' positions are committed.
//  6. The topics get their real configs. This comes last, because a target that has compacted
//     fails the check of step 1, and an interrupted run could then never move its groups.
//
// The target holds all progress, so a run can be killed at any point and repeated. Memory is a
// few batches for each partition in progress.
package topiccopy
