package metadata

import (
	"maps"
	"slices"
	"strings"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

// Draft is a writable copy of an Image. Its lookups reflect the changes added so far.
type Draft struct {
	Image
	changes   []Change
	ownTopics bool // the topics slice has been copied
}

func (m *Image) edit() *Draft {
	d := &Draft{Image: *m}
	d.byName, d.byID, d.byFolded = m.byName.edit(), m.byID.edit(), m.byFolded.edit()
	d.scrams, d.quotas = m.scrams.edit(), m.quotas.edit()
	d.groups = m.groups.edit()
	d.tokens = m.tokens.edit()
	return d
}

// plan returns a draft on which f has run.
func (m *Image) plan(f func(*Draft) error) (*Draft, error) {
	if m.opts.RepeatPlans {
		if err := f(m.edit()); err != nil {
			return nil, err
		}
	}
	d := m.edit()
	return d, f(d)
}

// Add applies changes in order. If together they exceed a memory budget, it applies none
// and returns PolicyViolation. It stops at the first invalid change, and the earlier
// ones stay applied.
func (d *Draft) Add(changes ...Change) error {
	if err := d.checkBudget(changes); err != nil {
		return err
	}
	for _, c := range changes {
		if err := d.checkLags(c); err != nil {
			return err
		}
		c = d.keepOrigin(c)
		if err := c.apply(d); err != nil {
			return err
		}
		d.changes = append(d.changes, c)
	}
	return nil
}

// done returns the resulting image. The draft must not be changed afterwards.
func (d *Draft) done() *Image {
	m := d.Image
	return &m
}

// topicIndex makes d.topics writable and returns the position of name in it.
func (d *Draft) topicIndex(name string) (int, bool) {
	if !d.ownTopics {
		d.topics, d.ownTopics = slices.Clone(d.topics), true
	}
	return slices.BinarySearchFunc(d.topics, name, func(t *Topic, name string) int { return strings.Compare(t.Name, name) })
}

func (d *Draft) put(t *Topic) {
	t.Settings = d.topicDefaults
	if len(t.Configs) > 0 {
		t.Settings = d.topicSettings(t.Configs)
	}
	if strings.HasSuffix(t.Name, stored.ChangelogSuffix) {
		t.Settings.ExemptBy = stored.ExemptByName
	}
	if i, ok := d.topicIndex(t.Name); ok {
		d.partitions -= int(d.topics[i].Partitions)
		d.topics[i] = t
	} else {
		d.topics = slices.Insert(d.topics, i, t)
	}
	d.partitions += int(t.Partitions)
	d.topicsVersion++
	d.byName.put(t.Name, t)
	d.byID.put(t.ID, t)
	d.byFolded.put(kafka.FoldTopicName(t.Name), t)
}

func (d *Draft) remove(t *Topic) {
	if i, ok := d.topicIndex(t.Name); ok {
		d.topics = slices.Delete(d.topics, i, i+1)
	}
	d.partitions -= int(t.Partitions)
	d.topicsVersion++
	d.byName.remove(t.Name)
	d.byID.remove(t.ID)
	d.byFolded.remove(kafka.FoldTopicName(t.Name))
}

// setBroker replaces dynamic broker configs and recomputes all settings.
func (d *Draft) setBroker(name string, configs map[string]string) {
	brokers := maps.Clone(d.brokers)
	if brokers == nil {
		brokers = map[string]map[string]string{}
	}
	brokers[name] = configs
	if len(configs) == 0 {
		delete(brokers, name)
	}
	d.brokers = brokers
	d.resolve()
	for _, group := range d.ConfiguredGroups() {
		d.putGroup(group, d.GroupOverrides(group), d.GroupConfigOwner(group))
	}
	for _, t := range slices.Clone(d.topics) {
		fresh := *t
		d.put(&fresh)
	}
}
