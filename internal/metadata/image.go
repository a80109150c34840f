package metadata

import (
	"slices"
	"sort"
	"strings"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/sorted"
	"kaasd/internal/tenant/namespace"
	"kaasd/internal/tenant/stored"
)

// Image is the metadata at one offset of the log. It is immutable, including everything
// it references.
type Image struct {
	// Broker holds the effective settings of this broker.
	Broker BrokerSettings
	// NextProducerID is the first unreserved producer ID.
	NextProducerID int64

	features      FeatureLevelsSet
	opts          *Options
	topicDefaults TopicSettings // for topics without overrides
	topics        []*Topic      // sorted by name
	partitions    int
	byName        cowMap[string, *Topic]
	byID          cowMap[kafka.TopicID, *Topic]
	byFolded      cowMap[string, *Topic] // by name with '.' replaced by '_'
	scrams        cowMap[scramKey, *kafka.ScramCredential]
	acls          *auth.Index
	tokens        cowMap[string, DelegationToken] // by digest
	quotas        cowMap[kafka.Entity, *packedQuota]
	groups        cowMap[string, configuredGroup]
	tenants       *stored.Set
	groupDefaults *GroupConfig                 // for groups without overrides
	topicsVersion int                          // incremented by each change of a topic or an import
	aclsVersion   int                          // incremented by each ACL change
	scramVersion  int                          // incremented by each SCRAM change
	usage         [numEntryKinds]int           // bytes charged to each memory budget
	tokenBytes    int                          // the part of usage[scramEntries] that tokens take
	brokers       map[string]map[string]string // dynamic configs by broker ID; "" is cluster-wide
	overruled     map[string]string            // deletion settings for which other brokers' values apply
	incomplete    bool                         // changes from a newer version were skipped

	// These let a listing find one tenant's part of scrams, groups and tokens.
	scramUsers    sorted.Names
	groupNames    sorted.Names
	tokensByOwner sorted.List[tokenKey]
}

// Topic is the immutable metadata of a topic.
type Topic struct {
	Name       string
	ID         kafka.TopicID
	Partitions int32
	Configs    map[string]string // normalized overrides
	Settings   TopicSettings     // effective values
	Origin     Origin
}

// newImage returns the image of an empty log.
func newImage(opts *Options) *Image {
	if opts.table == nil { // otherwise, published images are reading it
		opts.table = sortedTable(propertiesWith(opts.Listeners), opts.Described)
		opts.record = opts.ownRecord()
	}
	m := &Image{
		opts: opts, byName: newCOWMap[string, *Topic](hashName), byID: newCOWMap[kafka.TopicID, *Topic](hashID),
		byFolded: newCOWMap[string, *Topic](hashName), scrams: newCOWMap[scramKey, *kafka.ScramCredential](scramKey.hash),
		quotas:  newCOWMap[kafka.Entity, *packedQuota](hashEntity),
		groups:  newCOWMap[string, configuredGroup](hashName),
		tokens:  newCOWMap[string, DelegationToken](hashName),
		tenants: stored.NewSet(opts.SuperUsers),
	}
	m.resolve()
	return m
}

// resolve recomputes the settings that depend on broker configs.
func (m *Image) resolve() {
	m.overruled = m.overruledSettings()
	m.Broker = m.brokerSettings()
	m.topicDefaults = m.topicSettings(nil)
	m.groupDefaults = m.resolveGroup(nil)
}

// Topic finds a topic by name.
func (m *Image) Topic(name string) (*Topic, bool) { return m.byName.get(name) }

// TopicByID finds a topic by ID.
func (m *Image) TopicByID(id kafka.TopicID) (*Topic, bool) { return m.byID.get(id) }

// Topics returns all topics, sorted by name. The slice must not be modified.
func (m *Image) Topics() []*Topic { return m.topics }

// TopicsWithin returns the part of a result of Image.Topics whose names begin with prefix.
func TopicsWithin(topics []*Topic, prefix string) []*Topic {
	first := sort.Search(len(topics), func(i int) bool { return topics[i].Name >= prefix })
	topics = topics[first:]
	n := sort.Search(len(topics), func(i int) bool { return !strings.HasPrefix(topics[i].Name, prefix) })
	return topics[:n:n]
}

// TopicsOf is TopicsWithin for the prefix of a namespace, with the topics that it imports.
func TopicsOf(topics []*Topic, names *namespace.Namespace) []*Topic {
	own := TopicsWithin(topics, names.Prefix())
	if !names.HasImports() {
		return own
	}
	var before, after []*Topic
	for _, name := range names.Imported() {
		switch found := TopicsWithin(topics, name); {
		case len(found) == 0 || found[0].Name != name:
		case name < names.Prefix():
			before = append(before, found[0])
		default:
			after = append(after, found[0])
		}
	}
	return slices.Concat(before, own, after)
}

// TopicsVersion is positive and rises whenever a topic, an import or an ACL changes. It is not
// comparable across restarts.
func (m *Image) TopicsVersion() int { return 1 + m.topicsVersion + m.aclsVersion }

// DeletedTopics returns the topics of m whose IDs are missing from next.
func (m *Image) DeletedTopics(next *Image) []*Topic {
	var removed []*Topic
	DiffTopics(m.topics, next.topics, func(old, t *Topic) {
		if t == nil {
			removed = append(removed, old)
		}
	})
	return removed
}

// DiffTopics calls changed for each topic that differs between two results of Image.Topics.
// old is nil for a created topic, and t for a deleted one. A topic that was created again
// is first reported as deleted.
func DiffTopics(before, after []*Topic, changed func(old, t *Topic)) {
	if len(before) > 0 && len(before) == len(after) && &before[0] == &after[0] {
		return // a commit that changes no topic shares the whole list
	}
	for _, old := range before {
		if len(after) > 0 && after[0] == old { // images share their unchanged topics
			after = after[1:]
			continue
		}
		for len(after) > 0 && after[0].Name < old.Name {
			changed(nil, after[0])
			after = after[1:]
		}
		if len(after) == 0 || after[0].ID != old.ID {
			changed(old, nil)
			continue
		}
		if after[0] != old {
			changed(old, after[0])
		}
		after = after[1:]
	}
	for _, t := range after {
		changed(nil, t)
	}
}

// Partitions returns the total number of partitions.
func (m *Image) Partitions() int { return m.partitions }

// BrokerOverrides returns the dynamic configs of a broker, or the cluster-wide ones for
// an empty name. The map must not be modified.
func (m *Image) BrokerOverrides(name string) map[string]string { return m.brokers[name] }

// CheckNewTopic returns InvalidTopic or TopicAlreadyExists if name cannot be used for a
// new topic. As in Kafka, names that differ only in '.' and '_' collide.
func (m *Image) CheckNewTopic(name string) error {
	if err := kafka.CheckTopicName(name); err != nil {
		return err
	}
	if strings.HasPrefix(name, kafka.InternalPrefix) {
		return kafka.Errorf(kafka.InvalidTopic, "topic name %q is reserved for internal use", name)
	}
	if _, ok := m.Topic(name); ok {
		return kafka.Errorf(kafka.TopicAlreadyExists, "topic %q already exists", name)
	}
	if m.tenants.OfName(name).ImportInPlaceOf(name) != "" {
		return kafka.Errorf(kafka.InvalidTopic, "topic name %q is taken by an import of its tenant (choose another one)", name)
	}
	if other, ok := m.CollidingTopic(name); ok {
		return kafka.Errorf(kafka.InvalidTopic, "topic name %q differs from the existing topic %q only in '.' and '_'", name, other.Name)
	}
	return nil
}

// CollidingTopic returns the topic whose name equals name if '.' and '_' count as equal.
func (m *Image) CollidingTopic(name string) (*Topic, bool) {
	return m.byFolded.get(kafka.FoldTopicName(name))
}
