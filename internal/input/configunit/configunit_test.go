package configunit

import (
	"strconv"
	"strings"
	"testing"
)

func TestParseAndFormat(t *testing.T) {
	tests := []struct{ name, typed, number, shown string }{
		{"retention.ms", "1d", "86400000", "1d"},
		{"retention.ms", "1w", "604800000", "7d"},
		{"retention.ms", "1500", "1500", "1.5s"},
		{"retention.ms", "-1", "-1", "-1"},
		{"retention.ms", "", "", ""},
		{"flush.ms", "9223372036854775807", "9223372036854775807", "9223372036854775807"},
		{"log.retention.hours", "2d", "48", "2d"},
		{"log.retention.hours", "2147483647", "2147483647", "2147483647"},
		{"offsets.retention.minutes", "1h30m", "90", "1h30m"},
		{"quota.window.size.seconds", "1m", "60", "1m"},
		{"retention.bytes", "1GiB", "1073741824", "1 GiB"},
		{"retention.bytes", "1.1MiB", "1153434", "1153434 B"},
		{"log.cleaner.dedupe.buffer.size", "10MB", "10000000", "10 MB"},
		{"log.cleaner.io.max.bytes.per.second", "1MiB/s", "1048576", "1 MiB/s"},
		{"group.max.size", "1KiB", "1KiB", "1KiB"},
		{"flush.messages", "1000", "1000", "1000"},
		{"cleanup.policy", "compact", "compact", "compact"},
	}
	for _, tt := range tests {
		number, err := Parse(tt.name, tt.typed)
		if shown := Format(tt.name, number); err != nil || number != tt.number || shown != tt.shown {
			t.Errorf("%s=%s: got %q, %q, %v, want %q, %q", tt.name, tt.typed, number, shown, err, tt.number, tt.shown)
		}
	}
}

func TestParseRejects(t *testing.T) {
	for pair, want := range map[string]string{
		"retention.ms=1GiB":       "not a duration",
		"retention.ms=1M":         "not a duration",
		"retention.ms=-1d":        "negative",
		"retention.ms=1us":        "not a whole number of ms",
		"log.retention.hours=30m": "not a whole number of hours",
		"retention.bytes=1d":      "not a size",
		"retention.bytes=-1GiB":   "negative",
		"retention.bytes=0.4B":    "not a whole number of bytes",
		"retention.bytes=1e9TiB":  "more than",
	} {
		name, value, _ := strings.Cut(pair, "=")
		if got, err := Parse(name, value); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %q, %v, want an error with %q", pair, got, err, want)
		}
	}
}

func FuzzFormatIsExact(f *testing.F) {
	for _, n := range []int64{0, -1, 1100, 1048588, 604800000, 1<<40 + 1, 1<<53 + 1} {
		f.Add(n, "1.5d")
	}
	f.Fuzz(func(t *testing.T, n int64, typed string) {
		for _, name := range []string{"retention.ms", "log.roll.hours", "retention.bytes"} {
			number := strconv.FormatInt(n, 10)
			if got, err := Parse(name, Format(name, number)); err != nil || got != number {
				t.Errorf("%s=%s is shown as %q, which is %q, %v", name, number, Format(name, number), got, err)
			}
			if got, err := Parse(name, typed); err == nil && got != typed && strings.Trim(got, "0123456789") != "" {
				t.Errorf("%s=%q became %q, want digits", name, typed, got)
			}
		}
	})
}
