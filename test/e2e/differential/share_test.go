//go:build e2e

package differential

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The acknowledgement types of KIP-932.
const (
	ackGap int8 = iota
	ackAccept
	ackRelease
	ackReject
)

// consumeShared acquires all available records of a partition and acknowledges each, so
// that no lock outlasts the step.
func (s *session) consumeShared() {
	g, p := s.shareGroup, s.pickPartition()
	m := &member{slot: s.rand.IntN(2), topics: s.topics}
	if !p.exists() {
		return
	}
	s.describe("%s by member %d", p, m.slot)
	s.joinByHeartbeat(g, share, m)
	if m = g.member(m.slot); m == nil {
		return
	}

	// An empty response does not prove that nothing is available, so read up to a new record.
	last := s.appendNow(p, "")
	session := shareSession{group: g, member: m, partition: p}
	acks := map[int64]int8{} // for each acquired offset
	delivered := map[int64]string{}
	s.await("the last record", func() bool {
		data := s.shareFetch(&session)
		records, _ := s.decode(&kmsg.FetchResponseTopicPartition{RecordBatches: data.Records}, fetchOptions{})
		for _, acquired := range data.AcquiredRecords {
			for offset := acquired.FirstOffset; offset <= acquired.LastOffset; offset++ {
				acks[offset] = ackGap
			}
			for _, r := range records {
				if r.Offset >= acquired.FirstOffset && r.Offset <= acquired.LastOffset && !r.Attrs.IsControl() {
					delivered[r.Offset] = fmt.Sprintf("%d:%s(%d)", r.Offset, r.Key, acquired.DeliveryCount)
				}
			}
		}
		return delivered[last] != ""
	})

	f := fields{}
	start := s.bounds(p).start
	for _, offset := range slices.Sorted(maps.Keys(delivered)) {
		if offset < start {
			acks[offset] = ackAccept
			f.add("Deleted", delivered[offset])
			continue
		}
		acks[offset] = pick(s, ackAccept, ackAccept, ackRelease, ackRelease, ackReject)
		f.add("Delivered", delivered[offset]+[]string{ackAccept: "accept", ackRelease: "release", ackReject: "reject"}[acks[offset]])
	}
	s.describe("%s by member %d", p, m.slot)
	s.record("ShareFetch", f)
	s.compare(p.leader(), session.closeRequest(acks))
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
	offset := min(s.pickOffset(p), s.bounds(p).end)
	if s.chance(70) {
		for len(g.members) > 0 {
			s.leave(g)
		}
	}
	// Kafka keeps delivery state cached until the connections of the group have closed.
	s.client.close()
	s.awaitMetadata()
	s.describe("%s to %d", p, offset)
	s.compare(g.coordinator(), resetRequest(g, p, offset))
}

func resetRequest(g *group, p *partition, offset int64) *kmsg.AlterShareGroupOffsetsRequest {
	return &kmsg.AlterShareGroupOffsetsRequest{GroupID: g.name, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: p.topic.name, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: p.index, StartOffset: offset}}},
	}}
}
