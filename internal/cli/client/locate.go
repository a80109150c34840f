package client

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
)

// Location is a position in one partition.
type Location struct {
	Partition
	Offset int64 // within the partition's range

	// The position lies outside the partition, and Offset is the nearest end.
	BeforeStart, BeyondEnd bool
}

// At returns the location that is nearest to an offset.
func (p Partition) At(offset int64) Location {
	return Location{p, min(max(offset, p.Start), p.End), offset < p.Start, offset > p.End}
}

// Locate finds a position in each of the partitions of one topic. A relative position counts from
// base. An offset outside a partition is a usage error if it looks like a Unix time.
func (c *Cluster) Locate(ctx context.Context, at Position, partitions []Partition, base func(Partition) int64) ([]Location, error) {
	if at.kind == timestamp {
		return c.LocateTime(ctx, at.n, partitions)
	}
	var locations []Location
	for _, p := range partitions {
		offset := at.n
		switch at.kind {
		case earliest:
			offset = p.Start
		case latest:
			offset = p.End
		case relative:
			offset += base(p)
		case absolute:
			if t, ok := p.MistakenTime(offset); ok {
				return nil, exit.Usagef("%d is outside %s (offsets %d to %d) and looks like a Unix time: use %s, or an age such as 1h",
					offset, p, p.Start, p.End, t.Format(time.RFC3339Nano))
			}
		}
		locations = append(locations, p.At(offset))
	}
	return locations, nil
}

// LocateTime is Locate for a time in Unix milliseconds.
func (c *Cluster) LocateTime(ctx context.Context, millis int64, partitions []Partition) (locations []Location, err error) {
	if len(partitions) == 0 {
		return nil, nil
	}
	found, listErr := c.listOffsetsAt(ctx, millis, partitions)
	for _, p := range partitions {
		offset, err := c.listed(p, found, listErr)
		if err != nil {
			return nil, err
		}
		if offset < 0 { // no record is that recent
			offset = p.End
		}
		l := p.At(offset)
		l.BeyondEnd = p.Start < p.End && offset >= p.End
		// The deleted records may include some from after that time.
		l.BeforeStart = p.Start > 0 && offset == p.Start && found[p.Topic][p.Index].Timestamp > millis
		locations = append(locations, l)
	}
	return locations, nil
}

// listOffsetsAt looks up a time in partitions of one topic. kadm would ask for all of the topic's
// partitions, and the broker reads a batch for each. The result may be partial after an error.
func (c *Cluster) listOffsetsAt(ctx context.Context, millis int64, partitions []Partition) (_ kadm.ListedOffsets, err error) {
	topic := kmsg.ListOffsetsRequestTopic{Topic: partitions[0].Topic}
	for _, p := range partitions {
		topic.Partitions = append(topic.Partitions,
			kmsg.ListOffsetsRequestTopicPartition{Partition: p.Index, CurrentLeaderEpoch: -1, Timestamp: millis})
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = append(req.Topics, topic)
	found := map[int32]kadm.ListedOffset{}
	for _, shard := range c.Client.RequestSharded(ctx, req) {
		if shard.Err != nil {
			err = cmp.Or(err, shard.Err)
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				found[p.Partition] = kadm.ListedOffset{Offset: p.Offset, Timestamp: p.Timestamp, Err: kerr.ErrorForCode(p.ErrorCode)}
			}
		}
	}
	return kadm.ListedOffsets{topic.Topic: found}, err
}

// MistakenTime returns the time that an offset outside p probably stands for: seconds, milliseconds,
// microseconds or nanoseconds since 1970. Numbers such as 9999999999, which scripts use for the end,
// are too far from today.
func (p Partition) MistakenTime(offset int64) (time.Time, bool) {
	if p.Start <= offset && offset <= p.End {
		return time.Time{}, false
	}
	first, last := time.Date(2010, 1, 1, 0, 0, 0, 0, time.UTC), time.Now().AddDate(1, 0, 0)
	for _, unit := range []time.Duration{time.Second, time.Millisecond, time.Microsecond, time.Nanosecond} {
		if first.UnixNano()/int64(unit) <= offset && offset <= last.UnixNano()/int64(unit) {
			return time.Unix(0, offset*int64(unit)).UTC(), true
		}
	}
	return time.Time{}, false
}

// OutsideNotes returns up to two lines that name the partitions outside which a position lies.
// subject names the position, such as "--to 150".
func OutsideNotes(subject string, locations []Location) (notes []string) {
	var before, beyond []string
	for _, l := range locations {
		name := fmt.Sprintf("%s (offset %d)", l.Partition, l.Offset)
		if l.BeforeStart {
			before = append(before, name)
		}
		if l.BeyondEnd {
			beyond = append(beyond, name)
		}
	}
	if len(before) > 0 {
		notes = append(notes, fmt.Sprintf("note: %s is before the start of %s; using the start", subject, output.Some(before)))
	}
	if len(beyond) > 0 {
		notes = append(notes, fmt.Sprintf("note: %s is beyond the end of %s; using the end", subject, output.Some(beyond)))
	}
	return notes
}
