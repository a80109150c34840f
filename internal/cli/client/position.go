package client

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"kaasd/internal/input/duration"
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

// PositionHelp describes the values of a flag that takes a Position. relative is the command's own
// line for +N and -N, in the same columns.
func PositionHelp(flag, relative string) string {
	return flag + ` takes a position in each partition:
  1h, 90m, 2d           an age: the first record since that long before now
  2026-01-31T08:00:00Z  a time with a zone: the first record since then
  earliest, latest      the start or the end
  1500                  an offset
  ` + relative + `
For a position outside a partition, the command uses the nearest end and says so.`
}

func (p *Position) Type() string   { return "position" }
func (p *Position) String() string { return p.text }

// Set parses earliest, latest, an offset, +N, -N, an RFC 3339 time, or a duration before now.
func (p *Position) Set(text string) error {
	number, numberErr := strconv.ParseInt(text, 10, 63) // a sum of two cannot overflow
	at, timeErr := time.Parse(time.RFC3339, text)
	ago, durationErr := duration.Parse(strings.TrimPrefix(text, "-")) // other tools write an age as -1h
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
			"(such as 2026-01-31T08:00:00Z) or an age (such as 1h or 2d)", text)
	}
	return nil
}

// IsRelative reports whether p has the form +N or -N.
func (p Position) IsRelative() bool { return p.kind == relative }

// FromBase returns p with latest replaced by the distance 0. Locate then takes the end from base,
// which for a reader of committed records is the last stable offset.
func (p Position) FromBase() Position {
	if p.kind == latest {
		p.kind = relative
	}
	return p
}

// IsAbsolute reports whether p is an offset.
func (p Position) IsAbsolute() bool { return p.kind == absolute }
