package wal

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"kaasd/internal/kafka"
)

const version = 1

// Prefixes of keys and object names.
const (
	LogPrefix    = "log/"
	HeadPrefix   = "head/"
	FloorPrefix  = "floor/"
	ObjectPrefix = "wal/"
)

// ObjectName returns the name of an incarnation's object number n.
func ObjectName(incarnation string, n int64) string {
	return fmt.Sprintf("%s%s/%020d", ObjectPrefix, incarnation, n)
}

// EncodeNumber returns the value of a head or floor key. Values sort as their numbers do.
func EncodeNumber(n int64) []byte { return fmt.Appendf(nil, "%d:%020d", version, n) }

// DecodeNumber parses the value of a head or floor key.
func DecodeNumber(value []byte) (int64, error) {
	prefix, digits, _ := strings.Cut(string(value), ":")
	if v, err := strconv.Atoi(prefix); err == nil && v != version {
		return 0, versionError(v)
	}
	n, err := strconv.ParseUint(digits, 10, 62)
	if err != nil || string(EncodeNumber(int64(n))) != string(value) {
		return 0, fmt.Errorf("%w: %q is not an object number", ErrCorrupt, value)
	}
	return int64(n), nil
}

func versionError(v int) error {
	return fmt.Errorf("format version %d is not supported by this release, which reads version %d (upgrade kaasd)", v, version)
}

// LogID identifies a log in the cluster.
type LogID struct {
	Topic     kafka.TopicID
	Partition int32
}

// String returns "<topic ID>/<partition>".
func (id LogID) String() string { return fmt.Sprintf("%s/%d", id.Topic, id.Partition) }

// LogKey returns the key of a log's Root.
func LogKey(id LogID) string { return LogPrefix + id.String() }

// ParseLogKey is the inverse of LogKey.
func ParseLogKey(key string) (LogID, error) {
	first, second, _ := strings.Cut(strings.TrimPrefix(key, LogPrefix), "/")
	topic, topicErr := kafka.ParseTopicID(first)
	partition, err := strconv.ParseUint(second, 10, 31)
	id := LogID{topic, int32(partition)}
	if topicErr != nil || err != nil || LogKey(id) != key {
		return LogID{}, fmt.Errorf("%q is not the key of a log", key)
	}
	return id, nil
}

// Root locates all data of a log. A log without a key has the zero Root.
type Root struct {
	Manifest string   `json:"manifest,omitempty"` // object name; empty before the first checkpoint
	Sources  []Source `json:"sources,omitempty"`  // oldest first
}

// Source is an owner whose WAL may hold batches that follow the manifest.
type Source struct {
	Incarnation string `json:"incarnation"`
	Epoch       int32  `json:"epoch"`
}

type versionedRoot struct {
	Version int `json:"version"`
	Root
}

// Encode returns the value of the log's key.
func (r Root) Encode() []byte {
	value, _ := json.Marshal(versionedRoot{version, r}) // strings and integers cannot fail
	return value
}

// DecodeRoot parses the value of a log's key.
func DecodeRoot(value []byte) (Root, error) {
	var r versionedRoot
	err := json.Unmarshal(value, &r)
	switch {
	case r.Version > version:
		return Root{}, versionError(r.Version)
	case err != nil:
		return Root{}, fmt.Errorf("%w: %w", ErrCorrupt, err)
	case r.Version != version:
		return Root{}, fmt.Errorf("%w: no format version", ErrCorrupt)
	}
	return r.Root, nil
}
