package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"kaasd/internal/cli/client"
	"kaasd/internal/codec/record"
	"kaasd/internal/input/bytesize"
)

const unlimited = math.MaxInt64

// cleanup holds the configs by which a topic loses records.
type cleanup struct {
	compacts     bool
	deletes      bool  // its policy allows retention and DeleteRecords
	maxBytes     int64 // retention.bytes
	maxAge       int64 // retention.ms
	tombstoneAge int64 // delete.retention.ms; 0 if it is unknown
}

func cleanupOf(config func(key string) string) cleanup {
	policy := config("cleanup.policy")
	deletes := strings.Contains(policy, "delete")
	limit := func(key string) int64 {
		n, err := strconv.ParseInt(config(key), 10, 64)
		if err != nil || n < 0 || !deletes {
			return unlimited
		}
		return n
	}
	tombstoneAge, _ := strconv.ParseInt(config("delete.retention.ms"), 10, 64)
	return cleanup{strings.Contains(policy, "compact"), deletes, limit("retention.bytes"), limit("retention.ms"), tombstoneAge}
}

func (c cleanup) expired(timestamp int64) bool {
	return timestamp >= 0 && time.Now().UnixMilli()-timestamp > c.maxAge
}

// configsShortenedBy returns each KEY=VALUE of c that keeps records which next would delete.
func (c cleanup) configsShortenedBy(next cleanup) (configs []string) {
	if next.compacts && !c.compacts {
		configs = append(configs, "cleanup.policy=delete")
	}
	add := func(key string, old, next int64) {
		if next >= old {
			return
		}
		if old == unlimited {
			old = -1
		}
		configs = append(configs, fmt.Sprintf("%s=%d", key, old))
	}
	add("retention.ms", c.maxAge, next.maxAge)
	add("retention.bytes", c.maxBytes, next.maxBytes)
	return configs
}

// keepWith begins the advice to pass --config for a topic.
func (c *Copy) keepWith(t *Topic) string {
	if len(c.Names) != 1 { // --config would change the other topics too
		return "copy only " + t.Source + " with"
	}
	return "keep them with"
}

// checkRetention fails if the target would delete copied records that the source would keep.
// Retention deletes from the start of a log, so the first record decides.
func (c *Copy) checkRetention(ctx context.Context, t *Topic) error {
	if c.AllowExpired {
		return nil
	}
	deletes := func(key string, limit int64, what string) error {
		return fmt.Errorf("%s=%d would delete records of the copy: %s (%s --config %s=-1, or pass --allow-expired)",
			key, limit, what, c.keepWith(t), key)
	}
	// Brokers delete whole segments, so a topic in long use exceeds its own retention.
	source, target := t.sourceCleanup, t.targetCleanup
	if !c.isLive() {
		source = cleanup{maxBytes: unlimited, maxAge: unlimited}
	}
	unchanged := len(t.previousCleanup.configsShortenedBy(target)) == 0
	for _, p := range t.partitions {
		checked, size := p.source, p.sourceBytes
		bySize := target.maxBytes < source.maxBytes && (size == 0 || size > target.maxBytes)
		// What an earlier run has copied is already under this retention.
		if c.KeepOffsets && unchanged && p.target.End > checked.Start {
			checked.Start = p.target.End
			size = 0
		}
		if bySize && size == 0 {
			var err error
			size, err = readSize(ctx, c.Source, &checked, unlimited)
			if err != nil {
				return err
			}
		}
		if bySize && size > target.maxBytes {
			return deletes("retention.bytes", target.maxBytes, fmt.Sprintf("%s has %s to copy", checked, bytesize.Approx(float64(size))))
		}
		if target.maxAge >= source.maxAge {
			continue
		}
		err := readRecords(ctx, c.Source, &checked, checked.Start, false, func(first record.Record, _ record.Batch) error {
			if !target.expired(first.Timestamp) {
				return errEnough
			}
			begins := time.UnixMilli(first.Timestamp).UTC().Format(time.RFC3339)
			return deletes("retention.ms", target.maxAge, fmt.Sprintf("the records to copy from %s begin at %s", checked, begins))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// readSize reads a partition to learn the size of its batches. It stops once that exceeds limit.
func readSize(ctx context.Context, s Source, p *client.Partition, limit int64) (size int64, err error) {
	err = s.Read(ctx, p, p.Start, false, func(b record.Batch) error {
		if b.NextOffset() > p.Start {
			size += b.Size()
		}
		if size > limit {
			return errEnough
		}
		return nil
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return size, err
}

// findMissing returns the first offset below the target's start at which the source has a record
// that the target's retention would keep, or -1.
func (c *Copy) findMissing(ctx context.Context, p *partition) (offset int64, err error) {
	offset = -1
	if p.target.Start <= p.source.Start {
		return offset, nil
	}
	retention := p.topic.targetCleanup
	later := p.sourceBytes // after the current batch
	deleted := p.source
	deleted.Stable = p.target.Start
	err = c.Source.Read(ctx, &deleted, deleted.Start, false, func(b record.Batch) error {
		if b.BaseOffset() >= deleted.Stable {
			return errEnough
		}
		later -= b.Size()
		if later >= retention.maxBytes {
			return nil
		}
		return visitRecords(&deleted, b, deleted.Start, func(r record.Record, _ record.Batch) error {
			if retention.expired(r.Timestamp) {
				return nil
			}
			offset = r.Offset
			return errEnough
		})
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return offset, err
}

// checkRestorable fails if a backup has records that cannot be restored, because the target begins after them.
func (c *Copy) checkRestorable(ctx context.Context, p *partition) error {
	if c.isLive() || c.AllowExpired || p.topic.isRepartition() {
		return nil
	}
	missing, err := c.findMissing(ctx, p)
	if missing >= 0 {
		return conflict{fmt.Errorf("%s begins at offset %d, so the backup's records from offset %d cannot be restored into it "+
			"(restore to another name with --to, or pass --allow-expired to do without them)", p.target, p.target.Start, missing)}
	}
	return err
}

// noteMissing names the offsets that only the source has, and that the run will not copy.
func (c *Copy) noteMissing() {
	for _, p := range c.partitions {
		if c.KeepOffsets && p.target.Start > p.source.Start {
			c.Notef("note: %s has deleted the offsets %d to %d, which the source still has", p.target, p.source.Start, p.target.Start-1)
		}
	}
}
