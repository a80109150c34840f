package group

import (
	"fmt"

	"kaasd/internal/codec"
	"kaasd/internal/group/classic"
	"kaasd/internal/kafka"
)

// change is one record of the journal: what has become of a group. Its key is
// the kind, its value the version of the recordVersion, one byte, and the fields.
type change interface {
	codec.Message
	kind() string
}

// recordVersion is the version that changes are written in. A newer one adds fields
// behind if c.Version >= ...; all versions are read.
const recordVersion = 0

// offsetsCommitted keeps offsets. Others of the group stay.
type offsetsCommitted struct {
	Group  string
	Topics []Topic
}

// offsetsDropped forgets offsets.
type offsetsDropped struct {
	Group  string
	Topics []droppedTopic
}

// membersChanged is the members and their generation, in place of those before.
type membersChanged struct {
	Group string
	classic.Snapshot
}

// groupDeleted forgets a group with all that it has.
type groupDeleted struct {
	Group string
}

// snapshotEnd says that all groups were written once more before it.
type snapshotEnd struct{}

func (*offsetsCommitted) kind() string { return "OffsetsCommitted" }
func (*offsetsDropped) kind() string   { return "OffsetsDropped" }
func (*membersChanged) kind() string   { return "MembersChanged" }
func (*groupDeleted) kind() string     { return "GroupDeleted" }
func (*snapshotEnd) kind() string      { return "Rewritten" }

// Fields are none.
func (m *snapshotEnd) Fields(*codec.Cursor) {}

// Fields defines the disk format.
func (m *offsetsCommitted) Fields(c *codec.Cursor) {
	c.String("Group", &m.Group, "name of the group")
	codec.Array(c, "Topics", "Topic", &m.Topics, "offsets by topic")
}

// Reset keeps the memory for the next commit.
func (m *offsetsCommitted) Reset() { m.Topics = m.Topics[:0] }

// Reset keeps the memory for the next topic.
func (m *Topic) Reset() { m.Partitions = m.Partitions[:0] }

// Reset keeps the note, which is mostly the same.
func (m *Partition) Reset() {}

// Fields defines the disk format.
func (m *Topic) Fields(c *codec.Cursor) {
	c.UUID("Id", &m.ID, "id of the topic")
	c.String("Name", &m.Name, "its name")
	codec.Array(c, "Partitions", "Partition", &m.Partitions, "offsets by partition")
}

// Fields defines the disk format.
func (m *Partition) Fields(c *codec.Cursor) {
	c.Int32("Partition", &m.Partition, "number of the partition")
	c.Int64("Offset", &m.Offset, "offset to read next")
	c.Int32("LeaderEpoch", &m.LeaderEpoch, "leader epoch of the record before it")
	c.String("Metadata", &m.Metadata, "what the client had kept beside it")
	c.Int64("At", &m.At, "when it was committed")
	c.Int64("Expires", &m.Expires, "when it lapses")
}

// Fields defines the disk format.
func (m *offsetsDropped) Fields(c *codec.Cursor) {
	c.String("Group", &m.Group, "name of the group")
	codec.Array(c, "Topics", "Topic", &m.Topics, "partitions by topic")
}

// droppedTopic is partitions whose offsets go.
type droppedTopic struct {
	ID         kafka.TopicID
	Partitions []int32
}

// Fields defines the disk format.
func (m *droppedTopic) Fields(c *codec.Cursor) {
	c.UUID("Id", &m.ID, "id of the topic")
	c.Int32s("Partitions", &m.Partitions, "numbers of the partitions")
}

// Fields defines the disk format.
func (m *membersChanged) Fields(c *codec.Cursor) {
	c.String("Group", &m.Group, "name of the group")
	m.Snapshot.Fields(c)
}

// Fields defines the disk format.
func (m *groupDeleted) Fields(c *codec.Cursor) {
	c.String("Group", &m.Group, "name of the group")
}

// encode is the value of a change's record.
func encode(c change) ([]byte, error) {
	value, err := codec.Encode([]byte{recordVersion}, recordVersion, true, c)
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", c.kind(), err)
	}
	return value, nil
}

// decode reads a change back. It is nil for a kind or a recordVersion of another
// version. The change shares the bytes of the value, and commits are all read
// into the one that is given: there are far more of them than of all others.
func decode(kind, value []byte, commit *offsetsCommitted) (change, error) {
	var c change
	switch string(kind) {
	case "OffsetsCommitted":
		commit.Reset()
		c = commit
	case "OffsetsDropped":
		c = new(offsetsDropped)
	case "MembersChanged":
		c = new(membersChanged)
	case "GroupDeleted":
		c = new(groupDeleted)
	case "Rewritten":
		c = new(snapshotEnd)
	default:
		return nil, nil
	}
	if len(value) == 0 {
		return nil, fmt.Errorf("%s is empty", kind)
	}
	if value[0] > recordVersion {
		return nil, nil
	}
	if err := codec.Decode(value[1:], int16(value[0]), true, c, 64*len(value)+1024); err != nil {
		return nil, fmt.Errorf("%s: %w", kind, err)
	}
	return c, nil
}
