//go:build e2e

package differential

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	maxPartitions = 3
	timeoutMillis = int32(patience / time.Millisecond)

	// noCompaction keeps the cleaner away from a topic between compact steps.
	noCompaction = "min.compaction.lag.ms=3000000000000"
)

type topic struct {
	name       string
	id         [16]byte        // of the latest incarnation
	count      int32           // of partitions; 0 while the topic is deleted
	created    int             // number of incarnations
	purges     bool            // compaction removes tombstones and markers
	configured map[string]bool // the configs that the latest incarnation sets
	partitions []*partition
}

// A partition outlives its topic, like a name in a client. It need not exist.
type partition struct {
	topic *topic
	index int32
	logState
}

// logState is what the session knows about the current incarnation of a partition.
type logState struct {
	positions    []position      // that fetches have reached
	appended     []batch         // the batches with a producer ID
	leaderEpochs map[int64]int32 // by offset, of all records that were ever read
	removable    fields          // the markers that compaction may remove, by field name
	atStop       fields          // the producers before the latest restart, by field name
	share        shareState
	compacted    bool
	trimmed      bool // DeleteRecords has raised the log start offset
	// A restart came after the deletion of records, or of records of an open transaction.
	restartedAfterDeletion, restartedInDeletedTransaction bool
}

func newLogState() logState {
	return logState{leaderEpochs: map[int64]int32{}, removable: fields{}, share: newShareState(0)}
}

func (p *partition) String() string { return fmt.Sprint(p.topic.name, "/", p.index) }
func (p *partition) exists() bool   { return p.index < p.topic.count }
func (p *partition) leader() route  { return route{topic: p.topic.name, partition: p.index} }

func (s *session) setUpTopics() {
	for _, name := range []string{"a", "b"} {
		t := &topic{name: s.prefix + name}
		for i := range int32(maxPartitions) {
			t.partitions = append(t.partitions, &partition{topic: t, index: i, logState: newLogState()})
		}
		s.topics = append(s.topics, t)
		s.create(t)
		if t.created == 0 {
			s.check(fmt.Errorf("cannot create %s: %v", t.name, s.latest().fields))
		}
	}
}

func (s *session) pickTopic() *topic { return pickSkewed(s, s.topics...) }

// pickLog returns a partition for a request that depends on its contents.
func (s *session) pickLog() *partition {
	p := s.pickPartition()
	s.notePartition(p)
	return p
}

// pickPartition rarely returns a partition that does not exist.
func (s *session) pickPartition() *partition {
	t := s.pickTopic()
	p := pickSkewed(s, t.partitions...)
	if keep := s.chance(10); !keep && !p.exists() {
		p = t.partitions[0]
	}
	return p
}

func (s *session) notePartition(p *partition) {
	s.about(p.topic.object())
	s.note(restartedAfterDeletion, p.restartedAfterDeletion)
	s.note(restartedInDeletedTransaction, p.restartedInDeletedTransaction)
	s.note(compacted, p.compacted)
	s.note(trimmed, p.trimmed)
	s.note(markersRemovable, len(p.removable) > 0)
}

func createTopicRequest(name string, partitions int32, configs ...string) *kmsg.CreateTopicsRequest {
	t := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: 1}
	for _, config := range configs {
		key, value, _ := strings.Cut(config, "=")
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	return &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: timeoutMillis, Topics: []kmsg.CreateTopicsRequestTopic{t}}
}

func (s *session) createTopic() { s.create(s.pickTopic()) }

func (s *session) create(t *topic) {
	count := pick[int32](s, 1, 1, 2)
	purges := s.chance(30)
	policy := pickSkewed(s, "delete", "compact,delete", "compact")
	configs := []string{"retention.ms=-1", "min.cleanable.dirty.ratio=0", noCompaction, "cleanup.policy=" + policy}
	if purges {
		configs = append(configs, "delete.retention.ms=0")
	} else {
		configs = append(configs, "delete.retention.ms=86400000")
	}
	s.describe("%s with %d partitions, %s", t.name, count, strings.Join(configs[3:], " "))
	resp := s.send(anyBroker, createTopicRequest(t.name, count, configs...)).(*kmsg.CreateTopicsResponse)
	if !s.observe(resp, "TopicID", "Configs") {
		return
	}
	t.id = resp.Topics[0].TopicID
	t.count = count
	t.purges = purges
	t.configured = map[string]bool{"cleanup.policy": true}
	t.created++
	s.names[t.id] = fmt.Sprint(strings.TrimPrefix(t.name, s.prefix), "#", t.created)
	s.awaitMetadata()
	if t.created > 1 && s.restarted {
		s.compareTopicConfigs(t) // Kafka may have given it the old topic's configs
	}
}

func (s *session) deleteTopic() { s.delete(s.pickTopic()) }

func (s *session) delete(t *topic) {
	target := pick(s, kmsg.DeleteTopicsRequestTopic{Topic: &t.name}, kmsg.DeleteTopicsRequestTopic{TopicID: t.id})
	s.describe("%s, by name: %t", t.name, target.Topic != nil)
	req := &kmsg.DeleteTopicsRequest{Version: 6, TimeoutMillis: timeoutMillis, Topics: []kmsg.DeleteTopicsRequestTopic{target}}
	if !s.compare(anyBroker, req) {
		return
	}
	s.latest().deleted = object{topicObject, strings.TrimPrefix(t.name, s.prefix)}
	t.count = 0
	for _, p := range t.partitions {
		p.logState = newLogState()
		for _, producer := range s.producers {
			if producer.added[p] {
				producer.lost[p] = true
			}
			delete(producer.added, p)
			delete(producer.lastCommit, p)
		}
	}
	s.awaitMetadata()
}

func (s *session) recreateTopic() {
	t := s.pickTopic()
	s.delete(t)
	s.create(t)
}

func (s *session) addPartition() {
	t := s.pickTopic()
	count := pick[int32](s, 2, maxPartitions)
	s.describe("%s to %d partitions", t.name, count)
	topics := []kmsg.CreatePartitionsRequestTopic{{Topic: t.name, Count: count}}
	if s.compare(anyBroker, &kmsg.CreatePartitionsRequest{Version: 3, TimeoutMillis: timeoutMillis, Topics: topics}) {
		t.count = count
		s.awaitMetadata()
	}
}

func metadataRequest(name string) *kmsg.MetadataRequest {
	return &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}, IncludeTopicAuthorizedOperations: true}
}

func (s *session) describeTopic() { s.compareTopic(s.pickTopic()) }

func (s *session) compareTopic(t *topic) {
	s.describe("%s", t.name)
	s.compare(anyBroker, metadataRequest(t.name))
	s.compareTopicConfigs(t)
}
