package streams

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"kaasd/internal/codec/message"
	"kaasd/internal/group/epoch"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// The status codes of a heartbeat response.
const (
	StaleTopology int8 = iota
	MissingSourceTopics
	IncorrectlyPartitionedTopics
	MissingInternalTopics
	ShutdownApplication
	AssignmentDelayed
	MissingClientTags
)

// quoteAll lists names as messages do, so that a namespace can find them.
func quoteAll(names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = strconv.Quote(name)
	}
	return strings.Join(quoted, ", ")
}

func newStatus(code int8, format string, args ...any) *message.StreamsStatus {
	// Errorf truncates the text to fit in a response.
	return &message.StreamsStatus{StatusCode: code, StatusDetail: kafka.Errorf(kafka.NoError, format, args...).Message}
}

// layout is a topology applied to one version of the topics and the group's configs.
// It is immutable.
type layout struct {
	topicsVersion int
	config        *metadata.GroupConfig

	partitions map[string]int32           // by topic
	tasks      map[string]int32           // by subtopology ID; nil if there is a problem
	missing    []message.StreamsTopicInfo // internal topics to create
	problem    *message.StreamsStatus
}

func newLayout(t *Topology, env *epoch.Env) *layout {
	l := &layout{topicsVersion: env.Topics.TopicsVersion(), config: env.Config}
	if l.problem = l.countInputs(t, env.Topics); l.problem != nil {
		return l
	}
	tasks := map[string]int32{}
	for _, s := range t.Subtopologies {
		tasks[s.SubtopologyID] = maxCount(l.partitions, t.inputs[s.SubtopologyID])
		for _, topic := range s.StateChangelogTopics {
			l.partitions[topic.Name] = max(l.partitions[topic.Name], tasks[s.SubtopologyID])
		}
	}
	if l.problem = l.checkInternal(t, env.Topics); l.problem == nil {
		l.tasks = tasks
	}
	return l
}

// countInputs sets the partition counts of the source and repartition topics.
func (l *layout) countInputs(t *Topology, topics epoch.Topics) *message.StreamsStatus {
	var missing []string
	l.partitions = t.partitionCounts(func(name string) int32 {
		if topic, ok := topics.Topic(name); ok {
			return topic.Partitions
		}
		missing = append(missing, name)
		return 0
	})
	if len(missing) > 0 {
		return newStatus(MissingSourceTopics, "source topics do not exist: %s", quoteAll(missing))
	}
	for _, s := range t.Subtopologies {
		for _, group := range s.CopartitionGroups {
			if problem := l.copartition(&s, &group); problem != nil {
				return problem
			}
		}
	}
	return nil
}

// copartition gives joined topics the same partition count. Only repartition topics
// without a count of their own can adapt.
func (l *layout) copartition(s *message.StreamsSubtopology, group *message.StreamsCopartitionGroup) *message.StreamsStatus {
	var fixed, flexible []string
	for _, i := range group.SourceTopics {
		fixed = append(fixed, s.SourceTopics[i])
	}
	for _, i := range group.RepartitionSourceTopics {
		if topic := s.RepartitionSourceTopics[i]; topic.Partitions > 0 {
			fixed = append(fixed, topic.Name)
		} else {
			flexible = append(flexible, topic.Name)
		}
	}
	for _, name := range fixed {
		if first := fixed[0]; l.partitions[name] != l.partitions[first] {
			return newStatus(IncorrectlyPartitionedTopics, "topics %q and %q must be co-partitioned but have %d and %d partitions",
				first, name, l.partitions[first], l.partitions[name])
		}
	}
	count := cmp.Or(maxCount(l.partitions, fixed), maxCount(l.partitions, flexible))
	for _, name := range flexible {
		l.partitions[name] = count
	}
	return nil
}

// checkInternal compares the internal topics with those that exist.
func (l *layout) checkInternal(t *Topology, topics epoch.Topics) *message.StreamsStatus {
	var names []string
	for _, s := range t.Subtopologies {
		for _, wanted := range internalTopics(&s) {
			wanted.Partitions = l.partitions[wanted.Name]
			switch topic, exists := topics.Topic(wanted.Name); {
			case !exists:
				l.missing, names = append(l.missing, wanted), append(names, wanted.Name)
			case topic.Partitions != wanted.Partitions:
				l.missing = nil
				return newStatus(IncorrectlyPartitionedTopics, "internal topic %q has %d partitions but needs %d", topic.Name, topic.Partitions, wanted.Partitions)
			}
		}
	}
	if len(names) > 0 {
		return newStatus(MissingInternalTopics, "internal topics do not exist: %s", quoteAll(names))
	}
	return nil
}

// refreshLayout derives the layout again if its inputs changed.
func (g *Group) refreshLayout(env *epoch.Env) {
	if l := g.layout; l != nil && l.topicsVersion == env.Topics.TopicsVersion() && l.config == env.Config {
		return
	}
	g.layout = newLayout(g.topology, env)
	g.progress.ready = g.layout.problem == nil
	g.TrackInputs(env.Topics, g.topology.Topics, fmt.Sprint(env.Config.Streams.Standbys, env.Config.Streams.RackAwareTags))
}
