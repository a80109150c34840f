package fetch

import (
	"kaasd/internal/handlers/fetch/fetchsession"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
)

// fetchTopic is what the partitions of a topic have in common.
type fetchTopic struct {
	// As in the request, which has either.
	Topic   string
	TopicID kafka.TopicID

	name string // also if the topic is requested by ID
}

// fetchPartition is the state of one partition of a fetch. A waiting fetch keeps it, so
// waitingPartitionBytes must cover it. Its exported fields are those of fetchsession.Position.
type fetchPartition struct {
	*fetchTopic
	Offset, HighWatermark, LogStart int64
	Index, LeaderEpoch, MaxBytes    int32

	skipped   bool     // its topic is in debt, so only offsets are read
	short     bool     // the size of the response has kept records out of the last read
	withheld  bool     // the last read returned none of the records that follow Offset
	unchanged bool     // the consumer is at the end of the log, which has reported nothing during the last wait
	log       readable // nil if the lookup failed
	err       error    // from the lookup or the last read
	records   *partitionRecords
	offsets   logOffsets
}

// partitionRecords is what a read has found.
type partitionRecords struct {
	storage.Records
	aborted []storage.AbortedTxn // those that overlap the records
}

// logOffsets are the offsets of a log at its last read.
type logOffsets struct{ start, lastStable, highWatermark int64 }

// unknownOffsets is reported for a partition with an error.
var unknownOffsets = logOffsets{-1, -1, -1}

// resolve authorizes and looks up the partitions.
func (f *fetchCall) resolve(positions []fetchsession.Position) error {
	if err := f.prepare(len(positions)); err != nil {
		return err
	}
	defer f.c.ReleaseSlot() // reads may wait for the disk
	f.partitions = make([]fetchPartition, len(positions))
	f.topics = 0
	var topic *fetchTopic
	var found *metadata.Topic
	var topicErr error
	for i := range positions {
		p := &positions[i]
		if topic == nil || topic.TopicID != p.TopicID || topic.Topic != p.Topic {
			found, topicErr = f.c.Topic(p.Topic, p.TopicID, f.byID, kafka.OpRead)
			topic = newFetchTopic(p.Key, found)
			f.topics++
		}
		fp := &f.partitions[i]
		*fp = fetchPartition{
			fetchTopic: topic, Index: p.Index, LeaderEpoch: p.LeaderEpoch, MaxBytes: p.MaxBytes, Offset: p.Offset,
			HighWatermark: p.HighWatermark, LogStart: p.LogStart, err: topicErr,
		}
		if topicErr == nil {
			fp.log, fp.err = readableLog(f.c, found, p.Index)
		}
	}
	return nil
}

// newFetchTopic describes the topic of a requested partition. found is nil if its lookup has failed.
func newFetchTopic(requested fetchsession.Key, found *metadata.Topic) *fetchTopic {
	t := &fetchTopic{Topic: requested.Topic, TopicID: requested.TopicID}
	if found == nil {
		return t
	}
	t.name = found.Name
	if t.Topic != "" {
		t.Topic = found.Name // so that a session does not retain the request's copy
	}
	return t
}

// position returns the consumer's state once it has received the last read.
func (fp *fetchPartition) position() fetchsession.Position {
	return fetchsession.Position{
		Topic: fp.Topic, TopicID: fp.TopicID, Index: fp.Index, LeaderEpoch: fp.LeaderEpoch, MaxBytes: fp.MaxBytes, Offset: fp.Offset,
		HighWatermark: fp.offsets.highWatermark, LogStart: fp.offsets.start,
	}
}

// changed reports whether an incremental response must include the partition.
func (fp *fetchPartition) changed() bool {
	return fp.records != nil || fp.err != nil ||
		fp.offsets.highWatermark != fp.HighWatermark || fp.offsets.start != fp.LogStart
}
