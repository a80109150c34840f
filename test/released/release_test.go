package released

import (
	"slices"
	"testing"
)

var oldestFirst = []Release{"0.1.0", "0.2.0", "0.9.0", "0.9.2", "0.9.10", "0.10.0", "1.0.0", Current}

func useEmptyTestdata(t *testing.T) {
	dir := t.TempDir()
	original := testdata
	testdata = func() string { return dir }
	t.Cleanup(func() { testdata = original })
}

func TestFilesBeginWithTheOldestRelease(t *testing.T) {
	useEmptyTestdata(t)
	for _, r := range oldestFirst {
		r.Write(t, "data.zip", nil)
	}
	var got []Release
	for _, f := range Files(t, "*.zip") {
		got = append(got, f.Release)
	}
	if !slices.Equal(got, oldestFirst) {
		t.Errorf("got %v, want %v", got, oldestFirst)
	}
}
