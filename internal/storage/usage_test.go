package storage

import "testing"

func TestSegmentLimitUnderATotal(t *testing.T) {
	const mib = 1 << 20
	for name, tt := range map[string]struct{ total, used, log, want int64 }{
		"no total":            {0, 500 * mib, 8 * mib, 100 * mib},
		"below a quarter":     {640 * mib, 159 * mib, 8 * mib, 10 * mib},
		"from a quarter on":   {640 * mib, 160 * mib, 8 * mib, mib},
		"large log":           {640 * mib, 600 * mib, 600 * mib, 10 * mib},
		"empty log":           {640 * mib, 600 * mib, 0, earlyRollBytes},
		"lower segment.bytes": {64000 * mib, 0, 0, 100 * mib},
	} {
		c := Config{SegmentBytes: 100 * mib, RetentionBytes: -1, Total: &Total{}}
		c.Total.Bytes.Store(tt.total)
		c.Total.Used.Store(tt.used)
		if got := c.SegmentLimit(tt.log); got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}
}
