package metadata

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Source is the origin of a config value, numbered as in DescribeConfigs (KIP-226).
type Source int8

// The config sources.
const (
	FromTopic         Source = 1 // dynamic topic config
	FromBroker        Source = 2 // dynamic config of this broker
	FromBrokerDefault Source = 3 // dynamic cluster-wide default
	FromStatic        Source = 4 // static broker config
	FromDefault       Source = 5
	FromLogger        Source = 6 // dynamic logger level
	FromGroup         Source = 8 // dynamic group config
)

// Value is a config value and its source.
type Value struct {
	Name   string
	Text   string
	Null   bool // not set, and there is no default
	Source Source
}

// Entry is the effective value of a config. Synonyms lists all candidate values in order
// of precedence.
type Entry struct {
	Value
	*Property
	Alterable bool
	Synonyms  []Value
}

// TopicConfigs returns all configs of a topic.
func (m *Image) TopicConfigs(t *Topic) []Entry {
	entries := make([]Entry, 0, len(TopicProperties))
	for _, p := range TopicProperties {
		if _, set := t.Configs[p.Name]; !set && strings.HasPrefix(p.Name, "internal.") {
			continue // Kafka lists an internal config only when it is set
		}
		entries = append(entries, m.topicEntry(p, t.Configs))
	}
	return entries
}

func (m *Image) topicEntry(p *Property, overrides map[string]string) Entry {
	e := Entry{Property: p, Value: m.topicDefault(p), Alterable: true}
	if text, ok := overrides[p.Name]; ok {
		e.Value = Value{Name: p.Name, Text: text, Source: FromTopic}
		e.Synonyms = append(e.Synonyms, e.Value)
	}
	for _, s := range p.sources {
		broker, _ := BrokerProperty(s.property)
		if s.scale == 1 {
			e.Synonyms = append(e.Synonyms, m.brokerValues(broker)...)
		}
	}
	return e
}

// BrokerProperty finds a broker or per-listener property by name.
func (m *Image) BrokerProperty(name string) (*Property, bool) { return find(m.opts.table, name) }

// BrokerValue returns the effective value of a broker property, or "" if it has none.
func (m *Image) BrokerValue(name string) string {
	p, ok := m.BrokerProperty(name)
	if !ok {
		return ""
	}
	return m.brokerValue(p).Text
}

// TopicValue returns the effective value of a known config for a topic with these
// overrides.
func (m *Image) TopicValue(name string, overrides map[string]string) string {
	if text, ok := overrides[name]; ok {
		return text
	}
	p, _ := TopicProperty(name)
	return m.topicDefault(p).Text
}

// topicDefault returns the value that a topic inherits from the broker, in the topic
// config's unit.
func (m *Image) topicDefault(p *Property) Value {
	for _, s := range p.sources {
		broker, _ := BrokerProperty(s.property)
		v := m.brokerValue(broker)
		if v.Null || v.Source == FromDefault {
			continue
		}
		v.Name = p.Name
		if s.scale != 1 {
			v.Text = scaled(v.Text, s.scale)
		}
		return v
	}
	return Value{Name: p.Name, Text: p.Default, Source: FromDefault}
}

// scaled converts a number to a smaller unit. Negative means no limit in
// every unit.
func scaled(text string, scale int64) string {
	if n := parseLong(text); n > 0 {
		return strconv.FormatInt(n*scale, 10)
	}
	return text
}

// BrokerConfigs returns all configs of this broker.
func (m *Image) BrokerConfigs() []Entry {
	entries := make([]Entry, 0, len(m.opts.table))
	for _, p := range m.opts.table {
		entries = append(entries, Entry{Property: p, Value: m.brokerValue(p), Alterable: p.Dynamic, Synonyms: m.brokerValues(p)})
	}
	return entries
}

// ClusterConfigs returns the dynamic cluster-wide defaults.
func (m *Image) ClusterConfigs() []Entry {
	var entries []Entry
	for _, name := range slices.Sorted(maps.Keys(m.brokers[""])) {
		if p, ok := m.BrokerProperty(name); ok {
			v := Value{Name: name, Text: m.brokers[""][name], Source: FromBrokerDefault}
			entries = append(entries, Entry{Property: p, Value: v, Alterable: true, Synonyms: []Value{v}})
		}
	}
	return entries
}

func (m *Image) brokerValue(p *Property) Value {
	if values := m.brokerValues(p); len(values) > 0 {
		return values[0]
	}
	return Value{Name: p.Name, Null: true, Source: FromDefault}
}

// brokerValues returns the values of a broker property in order of precedence.
func (m *Image) brokerValues(p *Property) []Value {
	var values []Value
	for _, layer := range []struct {
		texts  map[string]string
		source Source
	}{
		{m.overruled, FromStatic},
		{m.brokers[m.opts.brokerName()], FromBroker},
		{m.brokers[""], FromBrokerDefault},
		{m.opts.Properties, FromStatic},
	} {
		if text, ok := layer.texts[p.Name]; ok {
			values = append(values, Value{Name: p.Name, Text: text, Source: layer.source})
		}
	}
	if !p.NoDefault {
		values = append(values, Value{Name: p.Name, Text: p.Default, Source: FromDefault})
	}
	return values
}
