package heartbeat

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"kaasd/internal/cluster/registry"
	"kaasd/internal/storage/object"
)

const (
	beatKey      = "heartbeat"
	requestKey   = "heartbeat-request"
	objectPrefix = registry.HeartbeatPrefix

	formatVersion = "1"
	valuePrefix   = formatVersion + " "
)

// beat names one object. The number is 0 before the first beat of a cluster.
type beat struct {
	cluster string
	number  int64
	writer  string
}

func (b beat) String() string { return fmt.Sprintf("%s/%020d-%s", b.cluster, b.number, b.writer) }

func (b beat) object() string { return objectPrefix + b.String() }

func (b beat) value() []byte { return []byte(valuePrefix + b.String()) }

// neighbors returns a prefix that b shares with at most 1,000 numbers. A listing of a
// versioned bucket has to skip the deleted objects under its prefix.
func (b beat) neighbors() string {
	return fmt.Sprintf("%s%s/%017d", objectPrefix, b.cluster, b.number/1000)
}

// parseBeat parses an object name or a value, given the prefix of either.
func parseBeat(text, prefix string) (beat, error) {
	cluster, rest, _ := strings.Cut(strings.TrimPrefix(text, prefix), "/")
	digits, writer, _ := strings.Cut(rest, "-")
	number, err := strconv.ParseUint(digits, 10, 62)
	b := beat{cluster, int64(number), writer}
	if err != nil || prefix+b.String() != text {
		return beat{}, fmt.Errorf("%w: %.80q is not a heartbeat", registry.ErrFormat, text)
	}
	return b, nil
}

// listBeats ignores objects with other names.
func listBeats(ctx context.Context, bucket object.Bucket, prefix string) ([]beat, error) {
	var beats []beat
	for info, err := range bucket.List(ctx, prefix) {
		if err != nil {
			return nil, fmt.Errorf("list the heartbeats in the bucket: %w", err)
		}
		if b, err := parseBeat(info.Name, objectPrefix); err == nil {
			beats = append(beats, b)
		}
	}
	return beats, nil
}

// newest returns the highest number that a cluster has among beats, or 0.
func newest(beats []beat, cluster string) (number int64) {
	for _, b := range beats {
		if b.cluster == cluster {
			number = max(number, b.number)
		}
	}
	return number
}
