// Package topiccopy copies topics with their configs and their groups' positions, from a single
// node's backup or from a Kafka cluster that may produce, compact and expire meanwhile.
//
//  1. Plan changes nothing. It checks the groups, the configs and retention, and finds the place
//     in the source at which each partition continues: by the records' contents (match.go), or
//     by their offsets if those are kept (offsets.go).
//  2. The target topics get temporary configs, so that the broker accepts records of any age and
//     of up to 100 MiB, keeps their timestamps, and neither expires nor compacts them.
//  3. The remaining committed records are appended. Each batch must get the offset that follows
//     the previous one, so each group's new position is known. A compacted source is read to its
//     current end, because a record after the planned end can have replaced one before it.
//  4. What was appended is read back, and compared with a checksum of what was read from the source.
//  5. If offsets are kept, each partition's start offset rises towards that of its source, but
//     passes no record, except in a repartition topic (surplus.go).
//  6. If the copies fit into any total retention (total_retention.go), the groups' positions are committed.
//  7. The topics get their real configs. This comes last, because a target with new offsets that
//     has compacted fails step 1, and an interrupted run could then never move its groups.
//
// Within a step, the requests for several topics or groups overlap. No step overlaps the next.
//
// The target holds all progress, so a run can be killed at any point and repeated. A batch of a
// killed run can still arrive during the next. kaasd stores a batch only at the offset that it
// names. For other brokers, a run continues the producer ID and sequence of the target's last
// batch, if there is one. Either way only one of two rival batches is stored, and a run that
// loses repeats step 1 for that partition.
//
// Memory is a few batches for each partition in progress. Step 1 also holds a hash of each key
// that compaction has removed from only one side, until it meets the key's next record.
//
// # Details
//
// An unfinished copy has cleanup.policy=delete, unlimited retention and timestamps, and a
// max.message.bytes of 100 MiB. Batches are joined up to 1 MB, unless a share group has a position in
// the topic. The size of a copy is known only at the end, so steps 1 and 6 both check a total. Without
// Describe on the cluster, that can take reading whole topics.
//
// A run with kept offsets continues if the last 256 or more offsets agree with a live source, or all
// with a backup. If the last copied record of a compacted topic is older than delete.retention.ms, a
// later gap could hide a tombstone, so the run compares all keys of that partition. A gap becomes an
// empty batch if a run finds no record to copy with it, or if it exceeds 2^31 offsets.
package topiccopy
