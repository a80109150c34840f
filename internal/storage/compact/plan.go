package compact

import (
	"math"
	"time"
)

// plan is the work that a log needs.
type plan struct {
	due      bool
	from, to int64         // offsets whose keys to map; empty if only horizons have passed
	ratio    float64       // dirty share of the cleanable bytes
	overdue  time.Duration // beyond max.compaction.lag.ms
}

func (s State) plan(now time.Time) plan {
	cfg, from := s.Config.Compaction, max(s.Progress.FirstDirty, s.Start)
	p := plan{from: from, to: from}
	var clean, dirty int64
	for _, seg := range s.Segments {
		if seg.Next <= from {
			clean += seg.Size
			continue
		}
		if cfg.MinLag > 0 && seg.MaxTimestamp > now.Add(-cfg.MinLag).UnixMilli() {
			break
		}
		if cfg.MaxLag > 0 {
			p.overdue = max(p.overdue, now.Add(-cfg.MaxLag).Sub(time.UnixMilli(seg.FirstTimestamp)))
		}
		dirty, p.to = dirty+seg.Size, seg.Next
	}
	p.ratio = float64(dirty) / float64(max(clean+dirty, 1))
	switch {
	case dirty > 0 && (p.ratio > cfg.MinDirtyRatio || p.overdue > 0 || s.Config.NeedsSpace()):
		p.due = true
	case dirty > 0 && from < s.Progress.Goal:
		p.due, p.to = true, min(p.to, s.Progress.Goal)
	default:
		// Cleaning the dirty part too would set new horizons, and each of those
		// would cause another pass regardless of the dirty ratio.
		p.due, p.to = s.Progress.FirstDirty > 0 && s.Progress.Horizon <= now.UnixMilli(), from
	}
	return p
}

// groups splits the segments that begin below end into runs that fit one segment.
func (s State) groups(end int64) [][]Segment {
	var groups [][]Segment
	var newest int64 // of all segments so far, because retention deletes them in order
	for rest := s.Segments; len(rest) > 0 && rest[0].Base < end; {
		first := rest[0]
		newest = max(newest, first.MaxTimestamp)
		n, size := 1, first.Size
		for ; n < len(rest) && rest[n].Base < end; n++ {
			size += rest[n].Size
			fits := size <= s.Config.SegmentBytes && rest[n].Next-first.Base <= math.MaxInt32
			if !fits || s.delaysRetention(first.FirstTimestamp, newest, rest[n]) {
				break
			}
			newest = max(newest, rest[n].MaxTimestamp)
		}
		groups, rest = append(groups, rest[:n]), rest[n:]
	}
	return groups
}

// retentionPeriods divides retention.ms into periods. Segments that expire in the same one can
// always be joined. A short segment.ms or scattered timestamps would otherwise leave thousands of
// nearly empty segments, which every pass rewrites.
const retentionPeriods = 32

// delaysRetention reports whether joining next to a run with the timestamps from first to newest
// would keep its records for too long. A segment expires only with its newest record.
func (s State) delaysRetention(first, newest int64, next Segment) bool {
	if s.Config.RetentionAge < 0 || s.Config.SegmentAge <= 0 {
		return false
	}
	period := max(s.Config.RetentionAge.Milliseconds()/retentionPeriods, 1)
	expiresLater := next.MaxTimestamp/period > newest/period
	return expiresLater && next.MaxTimestamp-first > s.Config.SegmentAge.Milliseconds()
}
