//go:build e2e

package differential

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The acknowledgement types of KIP-932.
const (
	ackGap int8 = iota
	ackAccept
	ackRelease
	ackReject
)

// shareState is the progress of the share group in a partition.
type shareState struct {
	start    int64         // of the latest reset
	attempts map[int64]int // by offset; deliveryLimit once a record is accepted or rejected
}

func newShareState(start int64) shareState { return shareState{start, map[int64]int{}} }

// deliveryLimit is the default of group.share.delivery.count.limit.
const deliveryLimit = 5

// consumeShared acquires all available records of a partition and acknowledges each, so
// that no lock outlasts the step.
func (s *session) consumeShared() {
	g, p := s.shareGroup, s.pickLog()
	m := &member{slot: s.rand.IntN(2), topics: s.topics}
	if !p.exists() {
		return
	}
	s.describe("%s by member %d", p, m.slot)
	s.about(g.object())
	s.joinByHeartbeat(g, share, m)
	if m = g.member(m.slot); m == nil {
		return
	}

	// An empty response does not prove that nothing is available, so read up to a new record.
	last := s.appendNow(p, "")
	session := shareSession{group: g, member: m, partition: p}
	acks := map[int64]int8{} // for each acquired offset
	delivered := map[int64]string{}
	complete := poll(patience, func() bool {
		data := s.shareFetch(&session)
		records, _ := s.decode(&kmsg.FetchResponseTopicPartition{RecordBatches: data.Records}, fetchOptions{})
		for _, acquired := range data.AcquiredRecords {
			for offset := acquired.FirstOffset; offset <= acquired.LastOffset; offset++ {
				acks[offset] = ackGap
			}
			for _, r := range records {
				if r.Offset >= acquired.FirstOffset && r.Offset <= acquired.LastOffset && !r.Attrs.IsControl() {
					delivered[r.Offset] = deliveryName(r, int(acquired.DeliveryCount))
				}
			}
		}
		return delivered[last] != ""
	})

	f := fields{}
	if !complete {
		f["Stalled"] = s.system.name // so that two stalls are not equal
	}
	implied := s.impliedDelivery(p)
	var choices []string
	start := s.logStart(p)
	for _, offset := range slices.Sorted(maps.Keys(delivered)) {
		if offset < start {
			acks[offset] = ackAccept
			f.add("Deleted", delivered[offset])
			continue
		}
		acks[offset] = pick(s, ackAccept, ackAccept, ackRelease, ackRelease, ackReject)
		f.add("Delivered", delivered[offset])
		choices = append(choices, []string{ackAccept: "accept", ackRelease: "release", ackReject: "reject"}[acks[offset]])
		p.share.attempts[offset]++
		if acks[offset] != ackRelease {
			p.share.attempts[offset] = deliveryLimit
		}
	}
	s.describe("%s by member %d, to %v", p, m.slot, choices)
	s.about(p.topic.object())
	s.note(stalled, !complete)
	s.record("ShareFetch", f)
	s.imply(implied)
	s.compare(p.leader(), session.closeRequest(acks))
}

func deliveryName(r *kgo.Record, attempt int) string {
	return fmt.Sprintf("%d:%s(%d)", r.Offset, r.Key, attempt)
}

type shareSession struct {
	group     *group
	member    *member
	partition *partition
	epoch     int32
}

func (s *session) shareFetch(session *shareSession) (data kmsg.ShareFetchResponseTopicPartition) {
	p := session.partition
	resp := s.send(p.leader(), &kmsg.ShareFetchRequest{
		Version: 1, GroupID: &session.group.name, MemberID: &session.member.id, ShareSessionEpoch: session.epoch,
		MaxWaitMillis: 100, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: 500, BatchSize: 500,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: p.topic.id, Partitions: []kmsg.ShareFetchRequestTopicPartition{{Partition: p.index}}}},
	}).(*kmsg.ShareFetchResponse)
	s.check(kerr.ErrorForCode(errorCode(resp)))
	session.epoch++
	if len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 {
		return data
	}
	return resp.Topics[0].Partitions[0]
}

func (session *shareSession) closeRequest(acks map[int64]int8) *kmsg.ShareAcknowledgeRequest {
	p := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: session.partition.index}
	for _, offset := range slices.Sorted(maps.Keys(acks)) {
		p.AcknowledgementBatches = append(p.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
			FirstOffset: offset, LastOffset: offset, AcknowledgeTypes: []int8{acks[offset]},
		})
	}
	return &kmsg.ShareAcknowledgeRequest{
		Version: 1, GroupID: &session.group.name, MemberID: &session.member.id, ShareSessionEpoch: -1,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{{TopicID: session.partition.topic.id, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{p}}},
	}
}

func (s *session) leaveShareGroup() { s.leave(s.shareGroup) }

func (s *session) resetShareOffset() {
	g, p := s.shareGroup, s.pickPartition()
	offset := min(s.pickOffset(p), s.logEnd(p))
	if s.chance(70) {
		for len(g.members) > 0 {
			s.leave(g)
		}
	}
	// Kafka keeps delivery state cached until the connections of the group have closed.
	s.client.close()
	s.awaitMetadata()
	s.describe("%s to %d", p, offset)
	s.about(p.topic.object())
	if s.compare(g.coordinator(), resetRequest(g, p, offset)) {
		p.share = newShareState(offset)
	}
}

func resetRequest(g *group, p *partition, offset int64) *kmsg.AlterShareGroupOffsetsRequest {
	return &kmsg.AlterShareGroupOffsetsRequest{GroupID: g.name, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: p.topic.name, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: p.index, StartOffset: offset}}},
	}}
}
