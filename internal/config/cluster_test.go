package config

import (
	"strings"
	"testing"
	"time"

	"kaasd/internal/storage/remote"
)

func TestClusterIntervals(t *testing.T) {
	for _, tt := range []struct {
		flag                      string
		wal, checkpoint, metadata time.Duration
	}{
		{"--cluster-shards=1", 25 * time.Millisecond, remote.LazyCheckpoints, time.Minute},
		{"--cluster-wal-interval=auto", remote.AutoWALInterval, remote.LazyCheckpoints, time.Minute},
		{"--cluster-wal-interval=250ms", 250 * time.Millisecond, remote.LazyCheckpoints, time.Minute},
		{"--cluster-checkpoint-interval=", 25 * time.Millisecond, remote.LazyCheckpoints, time.Minute},
		{"--cluster-checkpoint-interval=60s", 25 * time.Millisecond, time.Minute, time.Minute},
		{"--cluster-checkpoint-interval=1h", 25 * time.Millisecond, time.Hour, time.Hour},
	} {
		c := mustLoad(t, tt.flag).Cluster
		got := [...]time.Duration{c.WALInterval, c.CheckpointInterval, c.BaseCheckpointInterval()}
		if want := [...]time.Duration{tt.wal, tt.checkpoint, tt.metadata}; got != want {
			t.Errorf("%s: got the intervals %v, want %v", tt.flag, got, want)
		}
	}
}

// The numbers that stand for auto and for an unset interval are not values.
func TestInvalidClusterIntervals(t *testing.T) {
	for flag, want := range map[string]string{
		"--cluster-wal-interval=fast":        `"fast" is not a duration (such as 500ms, 30s, 1h30m, 1d or 2w); auto is also accepted`,
		"--cluster-wal-interval=-1ns":        `"-1ns" is shorter than 1ms`,
		"--cluster-checkpoint-interval=0s":   `"0s" is shorter than 100ms`,
		"--cluster-checkpoint-interval=auto": `"auto" is not a duration`,
	} {
		if _, err := Load(sources(t, flag)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want %s", flag, err, want)
		}
	}
}
