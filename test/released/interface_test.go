package released

import (
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/test/harness"
)

func TestRecordingKeepsOnlyNewLines(t *testing.T) {
	useEmptyTestdata(t)
	record := func(r Release, lines ...string) {
		in := &Interface{Release: r, t: t, found: map[string]bool{}}
		for _, line := range lines {
			in.Add("%s", line)
		}
		in.record("list.txt")
	}
	record("0.2.0", "flag a", "flag b", "json x .k", "json x .k number")
	record("0.9.0", "flag a", "flag c")
	record("0.10.0", "flag a", "flag b", "flag c", "flag d", "json x .k", "json x .k number")
	// Neither a release's own file nor a later one hides a line.
	record("0.9.0", "flag a", "flag c", "flag d")
	// A second recording that finds nothing new removes the first.
	record("0.11.0", "flag withdrawn")
	record("0.11.0", "flag d")

	got := map[Release]string{}
	for _, f := range Files(t, "list.txt") {
		text, err := os.ReadFile(f.Path)
		harness.Must(t, err)
		got[f.Release] = string(text)
	}
	want := map[Release]string{
		"0.2.0":  "flag a\nflag b\njson x .k number\n",
		"0.9.0":  "flag c\nflag d\n",
		"0.10.0": "flag d\n",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("files (-want +got):\n%s", diff)
	}
}
