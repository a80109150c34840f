package kafka

import (
	"encoding/base64"
	"slices"
	"strconv"
	"strings"
)

// BrokerID identifies a broker (node.id).
type BrokerID int32

// TopicPartition identifies a partition.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// String returns the name of the partition's directory, such as orders-3.
func (tp TopicPartition) String() string {
	return tp.Topic + "-" + strconv.Itoa(int(tp.Partition))
}

// InternalPrefix starts the names of the broker's internal logs. Clients cannot create
// topics with this prefix.
const InternalPrefix = "__kaasd_"

// IsInternal reports whether tp is one of the broker's internal logs.
func (tp TopicPartition) IsInternal() bool { return strings.HasPrefix(tp.Topic, InternalPrefix) }

// TopicID is a topic's UUID (KIP-516). A recreated topic gets a new one. The zero value
// means no topic.
type TopicID [16]byte

// String returns Kafka's notation: 22 characters of unpadded URL-safe base64.
func (id TopicID) String() string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// IsZero reports whether id is the zero value.
func (id TopicID) IsZero() bool { return id == TopicID{} }

// ParseTopicID parses the output of TopicID.String.
func ParseTopicID(s string) (TopicID, error) {
	var id TopicID
	raw, err := base64.RawURLEncoding.Strict().DecodeString(s)
	if err != nil || len(raw) != len(id) {
		return TopicID{}, Errorf(InvalidRequest, "invalid topic ID %q: expected 22 characters of URL-safe base64", s)
	}
	copy(id[:], raw)
	return id, nil
}

// MarshalText encodes the ID as String does.
func (id TopicID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText parses the output of MarshalText.
func (id *TopicID) UnmarshalText(text []byte) error {
	parsed, err := ParseTopicID(string(text))
	*id = parsed
	return err
}

// InternalTopics are the names of Kafka's internal topics. The slice must not be modified.
var InternalTopics = []string{"__consumer_offsets", "__transaction_state", "__share_group_state"}

// IsInternalTopic reports whether a name is in InternalTopics.
func IsInternalTopic(name string) bool { return slices.Contains(InternalTopics, name) }

// FoldTopicName returns the same string for names that collide, because they differ only in
// '.' and '_'.
func FoldTopicName(name string) string { return strings.ReplaceAll(name, ".", "_") }

// MaxTopicName is the longest topic name Kafka allows, in bytes.
const MaxTopicName = 249

// CheckTopicName returns an InvalidTopic error if name is not a legal topic name.
func CheckTopicName(name string) error {
	switch {
	case name == "":
		return Errorf(InvalidTopic, "the topic name is empty")
	case name == "." || name == "..":
		return Errorf(InvalidTopic, "topic name %q is not allowed", name)
	case len(name) > MaxTopicName:
		return Errorf(InvalidTopic, "topic name has %d characters; the maximum is %d", len(name), MaxTopicName)
	}
	for i := range len(name) {
		if !validTopicByte(name[i]) {
			return Errorf(InvalidTopic, "topic name %q contains %q: only ASCII letters, digits, '.', '_' and '-' are allowed", name, name[i:i+1])
		}
	}
	return nil
}

func validTopicByte(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '.' || c == '_' || c == '-'
}
