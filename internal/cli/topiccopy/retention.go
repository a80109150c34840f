package topiccopy

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/input/bytesize"
)

const unlimited = math.MaxInt64

// cleanup holds the configs by which a topic loses records.
type cleanup struct {
	compacts     bool
	maxBytes     int64 // retention.bytes
	maxAge       int64 // retention.ms
	tombstoneAge int64 // delete.retention.ms; 0 if it is unknown
}

func cleanupOf(config func(key string) string) cleanup {
	policy := config("cleanup.policy")
	limit := func(key string) int64 {
		n, err := strconv.ParseInt(config(key), 10, 64)
		if err != nil || n < 0 || !strings.Contains(policy, "delete") {
			return unlimited
		}
		return n
	}
	tombstoneAge, _ := strconv.ParseInt(config("delete.retention.ms"), 10, 64)
	return cleanup{strings.Contains(policy, "compact"), limit("retention.bytes"), limit("retention.ms"), tombstoneAge}
}

func (c cleanup) expired(timestamp int64) bool {
	return timestamp >= 0 && time.Now().UnixMilli()-timestamp > c.maxAge
}

// checkRetention fails if the target would delete copied records that the source would keep.
// Retention deletes from the start of a log, so the first record decides.
func (c *Copy) checkRetention(ctx context.Context, t *Topic, d Description) error {
	if c.AllowExpired {
		return nil
	}
	deletes := func(key string, limit int64, what string) error {
		remedy := "keep them with"
		if len(c.Names) != 1 { // --config would change the other topics too
			remedy = "copy only " + t.Source + " with"
		}
		return fmt.Errorf("%s=%d would delete records of the copy: %s (%s --config %s=-1, or pass --allow-expired)",
			key, limit, what, remedy, key)
	}
	// Brokers delete whole segments, so a topic in long use exceeds its own retention.
	source, target := t.sourceCleanup, t.targetCleanup
	if !c.isLive() {
		source = cleanup{maxBytes: unlimited, maxAge: unlimited}
	}
	bySize := target.maxBytes < source.maxBytes
	for _, p := range d.Partitions {
		size, known := d.Sizes[p.Index]
		if bySize && !known {
			err := c.Source.Read(ctx, &p, p.Start, false, func(b record.Batch) error {
				size += b.Size()
				return nil
			})
			if err != nil {
				return err
			}
		}
		if bySize && size > target.maxBytes {
			return deletes("retention.bytes", target.maxBytes, fmt.Sprintf("%s has %s", p, bytesize.Approx(float64(size))))
		}
		if target.maxAge >= source.maxAge {
			continue
		}
		err := readRecords(ctx, c.Source, &p, p.Start, false, func(first record.Record, _ record.Batch) error {
			if !target.expired(first.Timestamp) {
				return errEnough
			}
			begins := time.UnixMilli(first.Timestamp).UTC().Format(time.RFC3339)
			return deletes("retention.ms", target.maxAge, fmt.Sprintf("%s begins at %s", p, begins))
		})
		if err != nil {
			return err
		}
	}
	return nil
}
