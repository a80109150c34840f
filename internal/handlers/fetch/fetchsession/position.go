package fetchsession

import (
	"bytes"
	"cmp"
	"strings"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// Key identifies a partition by topic name or by topic ID, as the request does.
type Key struct {
	Topic   string
	TopicID kafka.TopicID
	Index   int32
}

func (k *Key) compare(other *Key) int {
	if order := strings.Compare(k.Topic, other.Topic); order != 0 {
		return order
	}
	if k.TopicID != other.TopicID {
		return bytes.Compare(k.TopicID[:], other.TopicID[:])
	}
	return cmp.Compare(k.Index, other.Index)
}

// Position is a consumer's state in one partition.
type Position struct {
	Key

	// From the last request that listed the partition.
	LeaderEpoch int32
	MaxBytes    int32
	Offset      int64

	// From the last response. The offsets are -1 before the first one.
	HighWatermark, LogStart int64
}

// CountPartitions returns the number of partitions in req, including duplicates.
func CountPartitions(req *message.FetchRequest) int {
	n := 0
	for i := range req.Topics {
		n += len(req.Topics[i].Partitions)
	}
	return n
}

// appendPositions appends the distinct partitions of req to an empty slice, in request order.
func appendPositions(positions []Position, req *message.FetchRequest) []Position {
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			positions = append(positions, Position{
				Topic: t.Topic, TopicID: t.TopicID, Index: p.Partition,
				LeaderEpoch: p.CurrentLeaderEpoch, Offset: p.FetchOffset, MaxBytes: p.PartitionMaxBytes,
				HighWatermark: -1, LogStart: -1,
			})
		}
	}
	if mayRepeat(req.Topics) {
		return deduplicate(positions)
	}
	return positions
}

// mayRepeat is false only if no partition is listed twice. Clients list each topic once, with small indexes,
// so this needs no map of all partitions.
func mayRepeat(topics []message.FetchTopic) bool {
	seenTopics := map[Key]bool{}
	for i := range topics {
		t := &topics[i]
		if len(t.Partitions) == 0 {
			continue // only partitions have reserved memory
		}
		key := Key{Topic: t.Topic, TopicID: t.TopicID}
		if seenTopics[key] {
			return true
		}
		seenTopics[key] = true
		var seen [64]uint64 // indexes that differ by a multiple of its size share a bit
		for j := range t.Partitions {
			index := uint32(t.Partitions[j].Partition)
			word, bit := &seen[index/64%64], uint64(1)<<(index%64)
			if *word&bit != 0 {
				return true
			}
			*word |= bit
		}
	}
	return false
}

// deduplicate keeps each partition at the place of its first entry, with the
// values of its last entry, as Kafka does.
func deduplicate(positions []Position) []Position {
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
