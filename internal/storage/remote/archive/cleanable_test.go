package archive

import (
	"testing"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
)

func TestCompactionLetsOldKeysExpire(t *testing.T) {
	for name, timestamp := range map[string]func() int64{
		"with timestamps":    func() int64 { return time.Now().UnixMilli() },
		"without timestamps": func() int64 { return -1 },
	} {
		withFixture(t, func(t *testing.T, f *fixture) {
			f.configure(func(c *storage.Config) {
				c.Compact = true
				c.RetentionAge, c.SegmentAge = 11*time.Minute, 17*time.Minute
			})
			key := "cold"
			for range 31 {
				b := record.NewBuilder(record.None)
				b.Add(timestamp(), []byte(key), []byte("x"))
				f.checkpoint(b.Batch())
				sleep(time.Minute)
				key = "hot"
			}
			equal(t, "log start "+name, f.log.State().Start, 18)
			equal(t, "segments "+name, len(f.segments()), 1)
		})
	}
}
