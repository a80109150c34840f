package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestSelectionFollowsHelpersAcrossFiles(t *testing.T) {
	dir := t.TempDir()
	for name, source := range map[string]string{
		"a_test.go": `package p
			func TestDirect(t *testing.T) { synctest.Test(t, nil) }
			func TestHelper(t *testing.T) { fixture{}.run(t) }
			func TestRealTime(t *testing.T) { plain(t) }`,
		"b_test.go": `package p
			func (fixture) run(t *testing.T) { bubble(t) }
			func bubble(t *testing.T) { synctest.Test(t, bubble) }
			func plain(t *testing.T) {}`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	got, err := virtualTimeTests(dir, []string{"a_test.go", "b_test.go"})
	if want := []string{"TestDirect", "TestHelper"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v and error %v, want %v", got, err, want)
	}
}
