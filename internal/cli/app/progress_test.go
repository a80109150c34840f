package app

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"kaasd/internal/cli/output"
)

func TestProgressWithoutATerminalIsALineNowAndThen(t *testing.T) {
	var stderr strings.Builder
	p := New(Options{Stderr: &stderr}).NewProgress()
	p.noted = time.Now().Add(time.Hour)
	p.Show(ByteProgress("verifying", 1<<20, 4<<20))
	p.noted = time.Now().Add(-progressLineInterval)
	p.Show(ByteProgress("verifying", 3<<20, 4<<20))
	p.Log(output.Progress{Step: "reading manifests", Detail: "7"})
	p.Clear()
	want := regexp.MustCompile(`^verifying: 3\S* MiB of 4\S* MiB \(75%\)\nreading manifests: 7\n$`)
	if !want.MatchString(stderr.String()) {
		t.Errorf("got %q, want %q", stderr.String(), want)
	}
}
