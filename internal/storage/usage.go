package storage

import (
	"sync/atomic"

	"kaasd/internal/tenant"
)

// SegmentOverhead is what a segment counts against its tenant besides its batches. It stands
// for the index files and their partly used blocks, which dominate in tiny segments.
const SegmentOverhead = 16 << 10

// Usage is one log's part of its topic's tenant.Storage. The log's lock guards it.
type Usage struct {
	holding *tenant.Holding
	bytes   int64
}

// SetHolding moves the log's bytes to Config.Holding.
func (u *Usage) SetHolding(h *tenant.Holding) {
	if h != u.holding {
		u.holding.Add(tenant.Storage, -u.bytes)
		h.Add(tenant.Storage, u.bytes)
		u.holding = h
	}
}

// Set replaces the size of the log.
func (u *Usage) Set(batchBytes int64, segments int) {
	u.Add(batchBytes + int64(segments)*SegmentOverhead - u.bytes)
}

// Bytes returns the size of the log, including SegmentOverhead.
func (u *Usage) Bytes() int64 { return u.bytes }

// Add changes the size of the log by n bytes.
func (u *Usage) Add(n int64) {
	u.bytes += n
	u.holding.Add(tenant.Storage, n)
}

// NeedsSpace reports whether the log's tenant is at its limit of storage.
func (c *Config) NeedsSpace() bool { return c.Holding.AtLimit(tenant.Storage) }

// Retention deletes only whole segments, and only when later ones have replaced them. A
// segment that fills its tenant's storage would therefore stay. So once a tenant holds
// earlyRollFill of what it may, each new segment is a small part of its log.
//
// The large segments from before hold earlyRollFill at most. The others exceed what retention
// keeps by two segments per log, so retention can keep half of the limit and writes continue.
const (
	earlyRollFill  = 0.25
	earlyRollParts = 8

	// earlyRollBytes keeps SegmentOverhead and the number of files small. Only a smaller
	// retention.bytes lowers it, down to minEarlyRollBytes.
	earlyRollBytes    = 16 * SegmentOverhead
	minEarlyRollBytes = 2 * SegmentOverhead
)

// Total is what a log knows of a total retention. It only keeps segments small, and deletes nothing.
type Total struct {
	Bytes atomic.Int64 // 0 unless a total covers the log
	Used  atomic.Int64 // by all logs that it covers, when they were last measured
}

// segmentsPerTotal bounds the part of a total retention that one segment holds.
const segmentsPerTotal = 64

// SegmentLimit returns the size that a segment with several batches may reach, in a log that
// has logBytes.
func (c *Config) SegmentLimit(logBytes int64) int64 {
	limit := c.SegmentBytes
	fill := c.Holding.Fill(tenant.Storage)
	if c.Total != nil {
		if total := c.Total.Bytes.Load(); total > 0 {
			limit = min(limit, total/segmentsPerTotal)
			fill = max(fill, float64(c.Total.Used.Load())/float64(total))
		}
	}
	if fill < earlyRollFill {
		return limit
	}
	least := int64(earlyRollBytes)
	if c.RetentionBytes >= 0 {
		least = min(least, max(c.RetentionBytes/2, minEarlyRollBytes))
		logBytes = min(logBytes, c.RetentionBytes)
	}
	return min(limit, max(logBytes/earlyRollParts, least))
}

// ShortOfSpace reports whether the log's tenant is so close to its limit of storage that
// retention must keep up with each append.
func (c *Config) ShortOfSpace() bool { return c.Holding.Fill(tenant.Storage) >= 0.75 }
