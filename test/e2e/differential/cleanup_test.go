//go:build e2e

package differential

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (s *session) deleteRecords() {
	p := s.pickLog()
	start := s.logStart(p)
	offset := s.pickOffset(p)
	if s.chance(25) {
		offset = -1 // the high watermark
	}
	s.describe("%s below %d", p, offset)
	s.compare(p.leader(), &kmsg.DeleteRecordsRequest{Version: 2, TimeoutMillis: timeoutMillis, Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: p.topic.name, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: p.index, Offset: offset}}},
	}})
	p.trimmed = p.trimmed || s.logStart(p) > start
}

// expireRecords lets retention delete all records of a topic.
func (s *session) expireRecords() {
	t := s.pickTopic()
	limit := pick(s, "retention.ms", "retention.ms", "retention.bytes")
	policy := pick(s, "delete", "compact,delete")
	if t.count == 0 {
		return
	}
	s.describe("%s by %s, cleanup.policy=%s", t.name, limit, policy)
	s.configure(t, limit+"=0", "cleanup.policy="+policy)
	for _, p := range t.partitions[:t.count] {
		s.await("retention", func() bool {
			b := s.bounds(p)
			return b.start == b.end
		})
	}
	s.configure(t, limit+"=-1")
	s.compareLogs(t)
}

// compact lets the cleaner process all records of a topic.
func (s *session) compact() {
	t := s.pickTopic()
	for _, producer := range s.producers[firstTransactional:] {
		commit := s.chance(50)
		if len(producer.added)+len(producer.lost) > 0 {
			s.end(producer, producer.identity, commit)
		}
		s.nextPart()
	}
	partitions := t.partitions[:t.count]
	unstable := func(p *partition) bool {
		b := s.bounds(p)
		return b.stable < b.end
	}
	if t.count == 0 || slices.ContainsFunc(partitions, unstable) {
		return // how far the cleaner gets would depend on segment boundaries
	}

	before := s.compareLogs(t)
	s.cleanOnce(t)
	if t.purges {
		s.cleanOnce(t) // the first pass only dates the tombstones
	}
	for _, p := range partitions {
		p.compacted = true
		if t.purges {
			s.findRemovableMarkers(p, before[p])
		}
	}
	s.compareLogs(t)
}

// findRemovableMarkers notes the markers whose transactions have no records left. before is
// the log before the compaction.
func (s *session) findRemovableMarkers(p *partition, before []*kgo.Record) {
	remains := map[int64]bool{}
	for _, r := range s.readAll(p) {
		remains[r.Offset] = true
	}
	hasRecords := map[int64]bool{} // by producer ID, since its last marker
	for _, r := range before {
		if !r.Attrs.IsControl() {
			hasRecords[r.ProducerID] = hasRecords[r.ProducerID] || remains[r.Offset]
			continue
		}
		if !hasRecords[r.ProducerID] {
			p.removable[removableMarkerField(r.Offset)] = s.markerName(r)
		}
		delete(hasRecords, r.ProducerID)
	}
}

func removableMarkerField(offset int64) string { return fmt.Sprint("RemovableMarker ", offset) }

// cleanOnce ends each log with an obsolete record, seals the segment, and runs the cleaner
// until that record is gone.
func (s *session) cleanOnce(t *topic) {
	s.configure(t, "cleanup.policy=compact,delete", "segment.ms=1")
	obsolete := map[*partition]int64{}
	for _, p := range t.partitions[:t.count] {
		obsolete[p] = s.appendNow(p, "obsolete")
		s.appendNow(p, "obsolete")
		time.Sleep(3 * time.Millisecond) // exceeds segment.ms
		s.appendNow(p, "")
	}
	s.configure(t, "min.compaction.lag.ms=0", "segment.ms=604800000")
	for p, offset := range obsolete {
		s.await("compaction", func() bool {
			records := s.read(ownerHost, p, fetchOptions{version: 12, offset: offset}).records
			return len(records) > 0 && records[0].Offset > offset
		})
	}
	s.configure(t, noCompaction)
}

func (s *session) compareLogs(t *topic) map[*partition][]*kgo.Record {
	logs := map[*partition][]*kgo.Record{}
	for _, p := range t.partitions[:t.count] {
		s.nextPart()
		s.notePartition(p)
		logs[p] = s.compareFetch(p, fetchOptions{version: 12, offset: s.logStart(p)})
	}
	return logs
}

// beforeStop notes the state that the restart must keep.
func (s *session) beforeStop(kill bool) {
	s.restarted = true
	s.crashed = s.crashed || kill
	for _, producer := range s.producers {
		producer.timedOutEarlier = producer.timedOut
		for p, written := range producer.written {
			producer.writtenBeforeRestart[p] = len(written)
		}
	}
	for _, producer := range s.producers[firstTransactional:] {
		s.addRegisteredAhead(producer, kill)
	}
	for _, t := range s.topics {
		for _, p := range t.partitions[:t.count] {
			s.rememberProducers(p, kill)
		}
	}
}

// rememberProducers saves the producers of a partition, and notes whether Kafka may lose
// them. At startup it ignores the snapshots at or below the log start offset. A clean stop
// writes a snapshot at the log end.
func (s *session) rememberProducers(p *partition, kill bool) {
	resp := s.must(p.leader(), describeProducersRequest(p)).(*kmsg.DescribeProducersResponse)
	p.atStop = s.normalizeProducers(resp)
	b := s.bounds(p)
	hasSnapshot := !kill && b.start < b.end
	if b.start == 0 || hasSnapshot {
		return
	}
	p.restartedAfterDeletion = true
	for _, producer := range resp.Topics[0].Partitions[0].ActiveProducers {
		if first := producer.CurrentTxnStartOffset; first >= 0 && first < b.start {
			p.restartedInDeletedTransaction = true
		}
	}
}
