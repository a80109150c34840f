// Package differential sends the same random histories to kaasd and to Apache Kafka, and
// compares the responses. The tests need the build tag e2e.
//
//  1. A seed generates a history: a list of steps, such as a write or a compaction, with
//     restarts between them.
//  2. Each system runs the history by itself, in a session that keeps what clients keep:
//     producer IDs, sequences, member epochs. Many histories run side by side under
//     separate name prefixes and share the restarts.
//  3. A step waits for the effects that it starts, such as markers or retention, so the next
//     step finds the same state on a machine of any speed.
//  4. Responses are normalized: generated IDs become names, and lists are sorted.
//  5. The transcripts must be equal, except for the list in differences_test.go. Each
//     entry allows one value, which the history implies (implied_test.go). If it leaves a
//     topic, producer or group in different states, the comparison drops only that object.
//  6. A history that differs is shortened by running random subsets of its steps.
//
// The test fails if it compares under 90% of the responses. So even out a frequent difference in
// the history, instead of dropping its objects. Two checks allow more than one value, because the
// history does not decide it:
//
//   - A transaction marker without records may be unchanged or removed, once compaction has run
//     with delete.retention.ms=0.
//   - In a cluster, a leader epoch may end anywhere among records that were removed before a
//     session read them.
//
// One of the systems is a namespace. A second one on the same brokers runs other histories with the
// same names, and no response may contain a prefix or the other tenant's name. Only the calls that an
// admin may not make differ from Kafka. The operator repeats those, so that quotas and DENY rules apply.
//
// Only whole logs expire or are compacted, because the systems roll segments at different
// offsets. Quotas are changed and described, but are too high to throttle.
package differential
