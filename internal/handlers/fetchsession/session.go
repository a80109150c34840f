package fetchsession

import (
	"math"
	"slices"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// Session is the fetch state of one consumer. Cache.mu guards all fields but id.
type Session struct {
	id       int32
	user     string
	epoch    int32 // expected in the next request
	byID     bool  // topics are identified by ID
	lastUsed time.Time
	holding  *tenant.Holding
	order    []*Position // read order
	byKey    map[Key]*Position
}

// Key identifies a partition by topic name or by topic ID, as the request does.
type Key struct {
	Topic   string
	TopicID kafka.TopicID
	Index   int32
}

// Position is a consumer's state in one partition.
type Position struct {
	Key

	// From the last request that listed the partition.
	LeaderEpoch int32
	Offset      int64
	MaxBytes    int32

	// From the last response. The offsets are -1 before the first one.
	HighWatermark, LogStart int64
	HadRecords              bool

	forgotten bool // marked for removal from Session.order
}

// ID returns the session ID.
func (s *Session) ID() int32 { return s.id }

func nextEpoch(epoch int32) int32 {
	if epoch == math.MaxInt32 {
		return 1
	}
	return epoch + 1
}

// put adds or updates partitions.
func (s *Session) put(positions []Position) (added int) {
	for _, p := range positions {
		if known := s.byKey[p.Key]; known != nil {
			known.LeaderEpoch, known.Offset, known.MaxBytes = p.LeaderEpoch, p.Offset, p.MaxBytes
			continue
		}
		stored := p
		s.byKey[p.Key] = &stored
		s.order = append(s.order, &stored)
		added++
	}
	return added
}

// forget removes the partitions in a request's ForgottenTopicsData.
func (s *Session) forget(topics []message.FetchForgottenTopic) (removed int) {
	for _, t := range topics {
		for _, index := range t.Partitions {
			key := Key{Topic: t.Topic, TopicID: t.TopicID, Index: index}
			if p := s.byKey[key]; p != nil {
				p.forgotten = true
				delete(s.byKey, key)
				removed++
			}
		}
	}
	if removed > 0 {
		s.order = slices.DeleteFunc(s.order, func(p *Position) bool { return p.forgotten })
	}
	return removed
}

// rotate moves the partitions that returned records to the end, in stable order.
func (s *Session) rotate() {
	order := make([]*Position, 0, len(s.order))
	for _, hadRecords := range []bool{false, true} {
		for _, p := range s.order {
			if p.HadRecords == hadRecords {
				order = append(order, p)
			}
		}
	}
	s.order = order
}

// CountPartitions returns the number of partitions in req, including duplicates.
func CountPartitions(req *message.FetchRequest) int {
	n := 0
	for i := range req.Topics {
		n += len(req.Topics[i].Partitions)
	}
	return n
}

// positionsOf returns the distinct partitions of req, in request order.
func positionsOf(req *message.FetchRequest) []Position {
	positions := make([]Position, 0, CountPartitions(req))
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			positions = append(positions, Position{
				Key:         Key{Topic: t.Topic, TopicID: t.TopicID, Index: p.Partition},
				LeaderEpoch: p.CurrentLeaderEpoch, Offset: p.FetchOffset, MaxBytes: p.PartitionMaxBytes,
				HighWatermark: -1, LogStart: -1,
			})
		}
	}
	return deduplicate(positions)
}

// deduplicate keeps each partition at the place of its first entry, with the
// values of its last entry, as Kafka does.
func deduplicate(positions []Position) []Position {
	if len(positions) <= 1 {
		return positions
	}
	first := make(map[Key]int, len(positions))
	kept := positions[:0]
	for _, p := range positions {
		if i, seen := first[p.Key]; seen {
			kept[i] = p
			continue
		}
		first[p.Key] = len(kept)
		kept = append(kept, p)
	}
	return kept
}
