//go:build e2e

package differential

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// anchorTopic holds an offset of every group. Without offsets, an empty group would be
// deleted at an unknown time.
const anchorTopic = "anchor"

var (
	anchorPartition = &partition{topic: &topic{name: anchorTopic}}
	nonMember       = &member{epoch: -1}
)

func (s *session) anchor(g *group) {
	s.must(g.coordinator(), commitRequest(9, g, nonMember, anchorPartition, 0))
}

// A committer is the membership that a request claims.
type committer struct {
	*member
	role string
}

func (c committer) String() string { return c.role }

const (
	asNonMember     = "as non-member"
	asMember        = "as member"
	asUnknownMember = "as unknown member"
	withFutureEpoch = "with a future epoch"
)

func (s *session) pickCommitter(g *group) committer {
	role := pickSkewed(s, asMember, asMember, asNonMember, asUnknownMember, withFutureEpoch)
	c := committer{nonMember, asNonMember}
	n := s.rand.IntN(6)
	switch {
	case role == asUnknownMember:
		c = committer{&member{id: "unknown", epoch: 1}, role}
	case role != asNonMember && len(g.members) > 0:
		c = committer{new(*g.members[n%len(g.members)]), role}
		if role == withFutureEpoch {
			c.epoch++
		}
	}
	return c
}

func commitRequest(version int16, g *group, from *member, p *partition, offset int64) *kmsg.OffsetCommitRequest {
	return &kmsg.OffsetCommitRequest{
		Version: version, Group: g.name, Generation: from.epoch, MemberID: from.id, InstanceID: from.instance, RetentionTimeMillis: -1,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: p.topic.name, TopicID: p.topic.id, Partitions: []kmsg.OffsetCommitRequestTopicPartition{
			{Partition: p.index, Offset: offset, LeaderEpoch: -1},
		}}},
	}
}

func (s *session) commitOffset() {
	g, p := s.pickGroup(), s.pickPartition()
	from := s.pickCommitter(g)
	offset := s.rand.Int64N(100) // often beyond the end
	req := commitRequest(pick[int16](s, 8, 9, 9, 10), g, from.member, p, offset)
	req.Topics[0].Partitions[0].Metadata = pickSkewed(s, nil, new("note"), new(""), new(strings.Repeat("x", 5000)))
	metadata := req.Topics[0].Partitions[0].Metadata
	s.note(metadataTooLarge, metadata != nil && len(*metadata) > 4096)
	s.describe("v%d of %s at %d in %s, %s", req.Version, p, offset, g.name, from)
	s.compare(g.coordinator(), req)
	s.latest().committed = offset
}

func (s *session) fetchOffsets() { s.compareOffsets(s.pickGroup(), s.chance(50)) }

func offsetFetchRequest(g *group, stable bool) *kmsg.OffsetFetchRequest {
	return &kmsg.OffsetFetchRequest{Version: 9, RequireStable: stable, Groups: []kmsg.OffsetFetchRequestGroup{{Group: g.name, MemberEpoch: -1}}}
}

// compareOffsets fetches all offsets of a group, and then those of the first topic by name.
func (s *session) compareOffsets(g *group, stable bool) {
	s.describe("%s, stable: %t", g.name, stable)
	s.about(g.object())
	req := offsetFetchRequest(g, stable)
	byName := []kmsg.OffsetFetchRequestGroupTopic{{Topic: s.topics[0].name, Partitions: []int32{0, 1}}}
	for _, topics := range [][]kmsg.OffsetFetchRequestGroupTopic{nil, byName} {
		req.Groups[0].Topics = topics
		resp := s.send(g.coordinator(), req).(*kmsg.OffsetFetchResponse)
		f := s.normalize(resp.Groups[0], "Topics")
		for _, t := range resp.Groups[0].Topics {
			for _, p := range t.Partitions {
				f[fmt.Sprint(strings.TrimPrefix(t.Topic, s.prefix), "/", p.Partition)] = "(" + s.normalize(p, "Partition").String() + ")"
			}
		}
		s.record("OffsetFetch", f)
	}
}

func (s *session) deleteOffset() {
	g, p := s.pickGroup(), s.pickPartition()
	s.describe("%s in %s", p, g.name)
	s.compare(g.coordinator(), &kmsg.OffsetDeleteRequest{Group: g.name, Topics: []kmsg.OffsetDeleteRequestTopic{
		{Topic: p.topic.name, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: p.index}}},
	}})
}

// expireOffset commits with a retention time of its own, as old clients can, and waits until
// the offset is gone. The group goes with its last offset.
func (s *session) expireOffset() {
	g := &group{name: s.prefix + "brief", protocol: classic}
	p := s.pickPartition()
	anchored := s.chance(50)
	s.describe("%s in %s for 1 ms, beside another offset: %t", p, g.name, anchored)
	if !p.exists() {
		return
	}
	if anchored {
		s.anchor(g)
	}
	req := commitRequest(4, g, nonMember, p, 1)
	req.RetentionTimeMillis = 1
	s.compare(g.coordinator(), req)
	s.await("the offset to expire", func() bool {
		resp := s.must(g.coordinator(), offsetFetchRequest(g, false)).(*kmsg.OffsetFetchResponse)
		topics := resp.Groups[0].Topics
		if len(topics) == 0 {
			return s.classicState(g) == "Dead"
		}
		return len(topics) == 1 && topics[0].Topic == anchorTopic
	})
	s.compareOffsets(g, false)
}

// awaitOffsetRetention waits until every offset that can expire has done so. It commits
// a new one and waits for that.
func (s *session) awaitOffsetRetention() {
	g := &group{name: s.prefix + "youngest"}
	s.anchor(g)
	time.Sleep(time.Minute)
	s.await("offset retention", func() bool { return s.classicState(g) == "Dead" })
	time.Sleep(2 * time.Second) // other coordinators check at other times, every 200 ms
}
