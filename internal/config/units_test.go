package config

import (
	"strings"
	"testing"

	"kaasd/internal/input/configunit"
)

func TestSizesAndTimesAcceptUnits(t *testing.T) {
	for _, s := range Settings() {
		var text string
		switch {
		case s.Key == "cluster.fast.commit.rate":
			text = "1MiB"
		case s.Type == TypeSize, configunit.IsSize(s.Key):
			text = "64MiB"
		case strings.HasSuffix(s.Key, "lock.duration.ms"): // at most an hour
			text = "0.01d"
		case s.Type == TypeDuration, s.Type == TypeMillis, configunit.IsTime(s.Key):
			text = "1d"
		case s.Type == TypeInt && (strings.Contains(s.Help, " bytes") || strings.Contains(s.Help, " ms")):
			t.Errorf("%s seems to be a size or a time, but its key names no unit", s.Key)
			continue
		default:
			continue
		}
		l := newLoader(Sources{})
		e, err := match{setting: s}.resolve(entry{source: fromFlag, name: s.Key, text: text})
		if err == nil {
			err = s.apply(l.Config, e.text)
		}
		if err != nil {
			t.Errorf("%s=%s: %v", s.Key, text, err)
		}
	}
}

func TestUnitsBecomeKafkasNumbers(t *testing.T) {
	c, err := Load(Sources{root: t.TempDir(), Flags: map[string]string{
		"log-retention-ms": "1d", "log-retention-hours": "2w", "log-retention-bytes": "1GiB",
	}})
	if err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]string{"log.retention.ms": "86400000", "log.retention.hours": "336", "log.retention.bytes": "1073741824"} {
		if got := c.Properties[key]; got != want {
			t.Errorf("%s: got %s, want %s", key, got, want)
		}
	}
	if got := c.retentionMillis(); got != 86400000 {
		t.Errorf("the check for shortened retention reads %v ms, want 86400000", got)
	}
}

func TestFastCommitRateNamesItsLimit(t *testing.T) {
	_, err := Load(Sources{root: t.TempDir(), Flags: map[string]string{"cluster-fast-commit-rate": "2MiB"}})
	if err == nil || !strings.Contains(err.Error(), "between 0 and 1048576") {
		t.Errorf("got %v, want the limit", err)
	}
	c, err := Load(Sources{root: t.TempDir(), Flags: map[string]string{"cluster-fast-commit-rate": "1MiB"}})
	if err != nil || !strings.Contains(strings.Join(c.clusterWarnings(), ""), "no effect: cluster.fast.commit.rate") {
		t.Errorf("on a single node: got the error %v, or no warning that the setting has no effect", err)
	}
}
