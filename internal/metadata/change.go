package metadata

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"

	"kaasd/internal/kafka"
)

// Change is one record of the metadata log. Its JSON encoding is the disk format, so
// fields may be added but never renamed.
type Change interface {
	// kind returns the record key.
	kind() string
	// apply validates the change and applies it. On error, d is unchanged.
	apply(d *Draft) error
}

// TopicCreated creates a topic. Configs must be normalized by Property.Parse, and
// include the topic's Origin (see Origin.With).
type TopicCreated struct {
	Name       string            `json:"name"`
	ID         kafka.TopicID     `json:"id"`
	Partitions int32             `json:"partitions"`
	Configs    map[string]string `json:"configs,omitempty"`
}

// TopicDeleted deletes a topic.
type TopicDeleted struct {
	ID kafka.TopicID `json:"id"`
}

// PartitionsAdded increases a topic's partition count.
type PartitionsAdded struct {
	ID         kafka.TopicID `json:"id"`
	Partitions int32         `json:"partitions"` // the new count
}

// TopicConfigsSet replaces all overrides of a topic. Draft.Add keeps the topic's Origin.
type TopicConfigsSet struct {
	ID      kafka.TopicID     `json:"id"`
	Configs map[string]string `json:"configs"`
}

// BrokerConfigsSet replaces the dynamic configs of a broker. An empty Broker selects the
// cluster-wide defaults.
type BrokerConfigsSet struct {
	Broker  string            `json:"broker"`
	Configs map[string]string `json:"configs"`
}

// ProducerIDsReserved records that producer IDs below Next may be in use (KIP-730).
type ProducerIDsReserved struct {
	Next int64 `json:"next"`
}

func (TopicCreated) kind() string        { return "TopicCreated" }
func (TopicDeleted) kind() string        { return "TopicDeleted" }
func (PartitionsAdded) kind() string     { return "PartitionsAdded" }
func (TopicConfigsSet) kind() string     { return "TopicConfigsSet" }
func (BrokerConfigsSet) kind() string    { return "BrokerConfigsSet" }
func (ProducerIDsReserved) kind() string { return "ProducerIDsReserved" }

func (c TopicCreated) apply(d *Draft) error {
	if err := d.CheckNewTopic(c.Name); err != nil {
		return err
	}
	if _, taken := d.TopicByID(c.ID); taken || c.ID.IsZero() {
		return fmt.Errorf("topic %q: ID %s is zero or already in use", c.Name, c.ID)
	}
	if c.Partitions < 1 {
		return kafka.Errorf(kafka.InvalidPartitions, "topic %q cannot have %d partitions", c.Name, c.Partitions)
	}
	if err := checkKnown(TopicProperty, c.Configs); err != nil {
		return err
	}
	origin, configs := splitOrigin(c.Configs)
	d.put(&Topic{Name: c.Name, ID: c.ID, Partitions: c.Partitions, Configs: configs, Origin: origin})
	return nil
}

func (c TopicDeleted) apply(d *Draft) error {
	t, err := d.requireTopic(c.ID)
	if err != nil {
		return err
	}
	d.remove(t)
	return nil
}

func (c PartitionsAdded) apply(d *Draft) error {
	t, err := d.requireTopic(c.ID)
	if err != nil {
		return err
	}
	if c.Partitions <= t.Partitions {
		return kafka.Errorf(kafka.InvalidPartitions, "topic %q already has %d partitions; the new count %d must be greater", t.Name, t.Partitions, c.Partitions)
	}
	grown := *t
	grown.Partitions = c.Partitions
	d.put(&grown)
	return nil
}

func (c TopicConfigsSet) apply(d *Draft) error {
	t, err := d.requireTopic(c.ID)
	if err != nil {
		return err
	}
	if err := checkKnown(TopicProperty, c.Configs); err != nil {
		return err
	}
	altered := *t
	altered.Origin, altered.Configs = splitOrigin(c.Configs)
	d.put(&altered)
	return nil
}

func (c BrokerConfigsSet) apply(d *Draft) error {
	if err := checkKnown(d.BrokerProperty, c.Configs); err != nil {
		return err
	}
	d.setBroker(c.Broker, maps.Clone(c.Configs))
	return nil
}

func (c ProducerIDsReserved) apply(d *Draft) error {
	if c.Next < d.NextProducerID {
		return fmt.Errorf("next producer ID %d is below the reserved limit %d", c.Next, d.NextProducerID)
	}
	d.NextProducerID = c.Next
	return nil
}

// checkKnown validates the configs that this version knows. Unknown ones may come from a
// newer version; they are kept and have no effect.
func checkKnown(find func(string) (*Property, bool), configs map[string]string) error {
	for name, value := range configs {
		if p, ok := find(name); ok {
			if _, err := p.Parse(value); err != nil {
				return err
			}
		}
	}
	return nil
}

// requireTopic returns the topic with this ID, or UnknownTopicID.
func (m *Image) requireTopic(id kafka.TopicID) (*Topic, error) {
	if t, ok := m.TopicByID(id); ok {
		return t, nil
	}
	return nil, kafka.Errorf(kafka.UnknownTopicID, "topic ID %s does not exist", id)
}

// decoders maps record keys to their decoding functions.
var decoders = map[string]func(r *strictDecoder, value []byte) (c Change, complete bool, err error){
	snapshotHeader{}.kind():         decodeAs[snapshotHeader],
	TopicCreated{}.kind():           decodeAs[TopicCreated],
	TopicDeleted{}.kind():           decodeAs[TopicDeleted],
	PartitionsAdded{}.kind():        decodeAs[PartitionsAdded],
	TopicConfigsSet{}.kind():        decodeAs[TopicConfigsSet],
	BrokerConfigsSet{}.kind():       decodeAs[BrokerConfigsSet],
	ProducerIDsReserved{}.kind():    decodeAs[ProducerIDsReserved],
	ScramCredentialSet{}.kind():     decodeAs[ScramCredentialSet],
	ScramCredentialRemoved{}.kind(): decodeAs[ScramCredentialRemoved],
	ACLCreated{}.kind():             decodeAs[ACLCreated],
	ACLDeleted{}.kind():             decodeAs[ACLDeleted],
	FeatureLevelsSet{}.kind():       decodeAs[FeatureLevelsSet],
	GroupConfigsSet{}.kind():        decodeAs[GroupConfigsSet],
	QuotaSet{}.kind():               decodeAs[QuotaSet],
	PrefixQuotaSet{}.kind():         decodeAs[PrefixQuotaSet],
	DelegationTokenSet{}.kind():     decodeAs[DelegationTokenSet],
	DelegationTokenRemoved{}.kind(): decodeAs[DelegationTokenRemoved],
	TenantSet{}.kind():              decodeAs[TenantSet],
	BrokerTotalSet{}.kind():         decodeAs[BrokerTotalSet],
}

// decodeAs decodes a change. complete is false if it had unknown fields, which are
// dropped.
func decodeAs[C Change](r *strictDecoder, value []byte) (c Change, complete bool, err error) {
	var exact, known C
	if r.decode(value, &exact) {
		return exact, true, nil
	}
	err = json.Unmarshal(value, &known)
	return known, false, err
}

// strictDecoder decodes JSON and rejects unknown fields. It reuses one json.Decoder,
// because one per record would dominate the allocations of a replay.
type strictDecoder struct {
	from bytes.Reader
	json *json.Decoder
}

// decode decodes value into c and reports whether all of it was understood.
func (r *strictDecoder) decode(value []byte, c any) bool {
	if r.json == nil {
		r.json = json.NewDecoder(&r.from)
		r.json.DisallowUnknownFields()
	}
	r.from.Reset(value)
	before := r.json.InputOffset()
	if r.json.Decode(c) == nil && r.json.InputOffset()-before == int64(len(value)) {
		return true
	}
	r.json = nil // its buffer may hold the rest of the value
	return false
}
