package group

import (
	"testing"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

func logEndAt(end int64) LogEnd {
	return func(_ kafka.TopicID, _ int32, offset int64) (int64, bool) { return end, offset > end }
}

func TestLowerOffsets(t *testing.T) {
	c := open(t, nil)
	mustCommit(t, c, "g", offset(1, 0, 9))
	for _, end := range []int64{20, 4} {
		wantCode(t, "LowerOffsets", c.LowerOffsets(t.Context(), time.Now(), logEndAt(end)), kafka.NoError)
		wantOffset(t, c, min(9, end), false)
	}
}

func TestOnlyOffsetsThatTheLogHadShowALoss(t *testing.T) {
	// The log ends at 10 during the commits, and at 5 afterwards.
	for name, tt := range map[string]struct {
		commit func(*Coordinator)
		want   bool
	}{
		"kept":          {func(c *Coordinator) { mustCommit(t, c, "g", offset(1, 0, 5)) }, false},
		"lost":          {func(c *Coordinator) { mustCommit(t, c, "g", offset(1, 0, 10)) }, true},
		"ahead":         {func(c *Coordinator) { mustCommit(t, c, "g", offset(1, 0, 11)) }, false},
		"pending lost":  {func(c *Coordinator) { mustCommitPending(t, c, testProducer, 10) }, true},
		"pending ahead": {func(c *Coordinator) { mustCommitPending(t, c, testProducer, 11) }, false},
		"lost between groups that are ahead": {func(c *Coordinator) {
			mustCommit(t, c, "a", offset(1, 0, 11))
			mustCommit(t, c, "b", offset(1, 0, 10))
			mustCommit(t, c, "c", offset(1, 0, 11))
		}, true},
	} {
		log, o := newLog(t, LogConfig(storage.FlushInterval)), testOptions()
		o.LogOffsets = logsEndingAt(10)
		c, stop := start(t, log, o)
		tt.commit(c)
		for _, source := range []string{"commits", "snapshot"} {
			stop()
			c, stop = start(t, log, o)
			if got := c.HasLostOffsets(logEndAt(5)); got != tt.want {
				t.Errorf("%s, replayed from %s: got %t, want %t", name, source, got, tt.want)
			}
			wantCode(t, "snapshot", c.shard.Load().snapshot(t.Context()), kafka.NoError)
		}
	}
}
