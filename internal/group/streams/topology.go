package streams

import (
	"cmp"
	"crypto/sha256"
	"slices"
	"strings"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/group/epoch"
	"kaasd/internal/kafka"
)

// subtopologyOverhead is the estimated bytes of a subtopology's structs and map entries.
const subtopologyOverhead = 512

// Topology is a validated, immutable topology.
type Topology struct {
	message.StreamsTopology
	Topics []string // sorted names of all topics

	inputs  map[string][]string // source and repartition topics by subtopology ID
	readers map[string]string   // subtopology ID by input topic
	digest  [sha256.Size]byte
	size    int64
}

func errTopology(format string, args ...any) error {
	return kafka.Errorf(kafka.StreamsInvalidTopology, format, args...)
}

// NewTopology validates a topology and takes ownership of it.
func NewTopology(m message.StreamsTopology) (*Topology, error) {
	if m.Epoch < 0 {
		return nil, kafka.Errorf(kafka.StreamsInvalidTopologyEpoch, "topology epoch %d is negative", m.Epoch)
	}
	slices.SortFunc(m.Subtopologies, func(a, b message.StreamsSubtopology) int { return cmp.Compare(a.SubtopologyID, b.SubtopologyID) })
	t := &Topology{StreamsTopology: m, inputs: map[string][]string{}, readers: map[string]string{}}
	for i := range m.Subtopologies {
		if err := t.add(&m.Subtopologies[i]); err != nil {
			return nil, err
		}
	}
	t.size += 4 * epoch.NamesSize(t.Topics) // in the message, the indexes and the layout
	slices.Sort(t.Topics)
	t.Topics = slices.Compact(t.Topics)
	if err := t.checkTopics(); err != nil {
		return nil, err
	}
	encoded, err := codec.Encode(nil, 0, true, &m)
	t.digest = sha256.Sum256(encoded)
	t.size += int64(len(encoded))
	return t, err
}

// add validates and indexes a subtopology.
func (t *Topology) add(s *message.StreamsSubtopology) error {
	if err := checkSubtopology(s); err != nil {
		return err
	}
	if t.inputs[s.SubtopologyID] != nil {
		return errTopology("subtopology %q appears more than once", s.SubtopologyID)
	}
	inputs := slices.Clone(s.SourceTopics)
	for _, topic := range s.RepartitionSourceTopics {
		inputs = append(inputs, topic.Name)
	}
	t.inputs[s.SubtopologyID] = inputs
	for _, name := range inputs {
		t.readers[name] = s.SubtopologyID
	}
	t.Topics = append(append(t.Topics, s.SourceTopics...), s.RepartitionSinkTopics...)
	for _, topic := range internalTopics(s) {
		slices.SortStableFunc(topic.TopicConfigs, func(a, b message.StreamsKeyValue) int { return cmp.Compare(a.Key, b.Key) })
		t.Topics = append(t.Topics, topic.Name)
		t.size += pairsSize(topic.TopicConfigs)
	}
	t.size += subtopologyOverhead + 2*entryOverhead*int64(len(s.CopartitionGroups))
	return nil
}

func internalTopics(s *message.StreamsSubtopology) []message.StreamsTopicInfo {
	return slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics)
}

func checkSubtopology(s *message.StreamsSubtopology) error {
	if len(s.SourceTopicRegex) > 0 {
		return kafka.Errorf(kafka.InvalidRequest, "streams groups do not support source topic patterns; use group.protocol=classic")
	}
	if len(s.SourceTopics)+len(s.RepartitionSourceTopics) == 0 {
		return errTopology("subtopology %q has no source topic", s.SubtopologyID)
	}
	for _, topic := range s.StateChangelogTopics {
		if topic.Partitions != 0 {
			return errTopology("changelog topic %q must not set a partition count", topic.Name)
		}
	}
	outside := func(indexes []int16, n int) bool {
		return slices.ContainsFunc(indexes, func(i int16) bool { return i < 0 || int(i) >= n })
	}
	for _, g := range s.CopartitionGroups {
		if outside(g.SourceTopics, len(s.SourceTopics)) || outside(g.RepartitionSourceTopics, len(s.RepartitionSourceTopics)) || len(g.SourceTopicRegex) > 0 {
			return errTopology("a copartition group of subtopology %q has an index out of range", s.SubtopologyID)
		}
	}
	return nil
}

// checkTopics checks the topic names, and that each partition count can be derived.
func (t *Topology) checkTopics() error {
	counts := t.partitionCounts(func(string) int32 { return 1 })
	for _, name := range t.Topics {
		if err := kafka.CheckTopicName(name); err != nil {
			return errTopology("%s", kafka.MessageOf(err))
		}
		if strings.HasPrefix(name, kafka.InternalPrefix) || kafka.IsInternalTopic(name) {
			return errTopology("topic %q is reserved for the broker", name)
		}
		if _, isInput := t.readers[name]; isInput && counts[name] <= 0 {
			return errTopology("repartition topic %q has no valid partition count and receives no data from a source topic", name)
		}
	}
	return nil
}

// partitionCounts returns the partition counts of the input topics. Unless it sets its
// own, a repartition topic has as many partitions as its largest writer has tasks.
func (t *Topology) partitionCounts(ofSource func(topic string) int32) map[string]int32 {
	counts, derived := map[string]int32{}, map[string]bool{}
	for _, s := range t.Subtopologies {
		for _, name := range s.SourceTopics {
			counts[name] = ofSource(name)
		}
		for _, topic := range s.RepartitionSourceTopics {
			counts[topic.Name], derived[topic.Name] = topic.Partitions, topic.Partitions == 0
		}
	}
	for changed := true; changed; {
		changed = false
		for _, s := range t.Subtopologies {
			tasks := maxCount(counts, t.inputs[s.SubtopologyID])
			for _, name := range s.RepartitionSinkTopics {
				if derived[name] && counts[name] < tasks {
					counts[name], changed = tasks, true
				}
			}
		}
	}
	return counts
}

func maxCount(counts map[string]int32, topics []string) (n int32) {
	for _, name := range topics {
		n = max(n, counts[name])
	}
	return n
}
