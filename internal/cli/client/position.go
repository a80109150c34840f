package client

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Position is a pflag.Value for a place in each partition. The zero value is the start.
type Position struct {
	text string
	kind positionKind
	n    int64 // an offset, a distance or Unix milliseconds
}

type positionKind int

const (
	earliest positionKind = iota
	latest
	absolute
	relative
	timestamp
)

func (p *Position) Type() string   { return "position" }
func (p *Position) String() string { return p.text }

// Set parses earliest, latest, an offset, +N, -N, an RFC 3339 time, or a duration before now.
func (p *Position) Set(text string) error {
	number, numberErr := strconv.ParseInt(text, 10, 63) // a sum of two cannot overflow
	at, timeErr := time.Parse(time.RFC3339, text)
	ago, durationErr := time.ParseDuration(text)
	switch {
	case text == "earliest":
		*p = Position{text, earliest, 0}
	case text == "latest":
		*p = Position{text, latest, 0}
	case numberErr == nil && strings.ContainsAny(text, "+-"):
		*p = Position{text, relative, number}
	case numberErr == nil:
		*p = Position{text, absolute, number}
	case timeErr == nil:
		*p = Position{text, timestamp, max(at.UnixMilli(), 0)} // negative times have special meanings
	case durationErr == nil && ago > 0:
		*p = Position{text, timestamp, max(time.Now().Add(-ago).UnixMilli(), 0)}
	default:
		return fmt.Errorf("%q is not earliest, latest, an offset, +N, -N, a time with a zone "+
			"(such as 2026-01-31T08:00:00Z) or an age (such as 90m)", text)
	}
	return nil
}

// IsRelative reports whether p has the form +N or -N.
func (p Position) IsRelative() bool { return p.kind == relative }

// FromBase returns p with latest replaced by the distance 0. Resolve then takes the end from base,
// which for a reader of committed records is the last stable offset.
func (p Position) FromBase() Position {
	if p.kind == latest {
		p.kind = relative
	}
	return p
}

// IsAbsolute reports whether p is an offset.
func (p Position) IsAbsolute() bool { return p.kind == absolute }

// IsBeyond reports whether p is an offset after the end of a partition.
func (p Position) IsBeyond(partition Partition) bool {
	return p.kind == absolute && p.n > partition.End
}

// Offset returns p for a kgo consumer. A relative position counts from the end.
func (p Position) Offset() kgo.Offset {
	switch p.kind {
	case latest, relative:
		return kgo.NewOffset().AtEnd().Relative(p.n)
	case absolute:
		return kgo.NewOffset().At(p.n)
	case timestamp:
		return kgo.NewOffset().AfterMilli(p.n)
	}
	return kgo.NewOffset().AtStart()
}

// Resolve returns the offset of a position in each of the partitions of one topic, limited
// to the partition's range. A relative position counts from base.
func (c *Cluster) Resolve(ctx context.Context, at Position, partitions []Partition, base func(Partition) int64) ([]int64, error) {
	locate := func(p Partition) (int64, error) {
		switch at.kind {
		case latest:
			return p.End, nil
		case relative:
			return base(p) + at.n, nil
		}
		return at.n, nil
	}
	if at.kind == timestamp && len(partitions) > 0 {
		found, err := c.admin().ListOffsetsAfterMilli(ctx, at.n, partitions[0].Topic)
		locate = func(p Partition) (int64, error) { return c.listed(p, found, err) }
	}
	var offsets []int64
	for _, p := range partitions {
		offset, err := locate(p)
		if err != nil {
			return nil, err
		}
		offsets = append(offsets, min(max(offset, p.Start), p.End))
	}
	return offsets, nil
}
