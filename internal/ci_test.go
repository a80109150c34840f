package internal

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestWorkflowHasAJobForEachStepOfCI(t *testing.T) {
	var want []string
	for _, step := range regexp.MustCompile(`(?m)^(?:once|twice) make (\S+)$`).FindAllStringSubmatch(readText(t, ".ci/run"), -1) {
		want = append(want, step[1])
	}
	matrix := regexp.MustCompile(`(?m)^ +step: \[(.+)\]$`).FindStringSubmatch(readText(t, ".github/workflows/ci.yml"))
	if matrix == nil {
		t.Fatal("found no steps in .github/workflows/ci.yml")
	}
	if got := strings.Split(matrix[1], ", "); !slices.Equal(got, want) {
		t.Errorf("ci.yml runs %v, but .ci/run runs %v", got, want)
	}
}

func suitesOfFullRun(t *testing.T) []string {
	t.Helper()
	suites := []string{"race"}
	for _, list := range regexp.MustCompile(`(?m)^(?:shared|alone)='(.+)'$`).FindAllStringSubmatch(readText(t, "scripts/e2e.sh"), -1) {
		suites = append(suites, strings.Fields(list[1])...)
	}
	if len(suites) == 1 {
		t.Fatal("found no suites in scripts/e2e.sh")
	}
	return suites
}

func TestNightlyWorkflowHasAJobForEachSuite(t *testing.T) {
	want := suitesOfFullRun(t)
	matrix := regexp.MustCompile(` suite: \[([^\]]+)\]`).FindStringSubmatch(readText(t, ".github/workflows/nightly.yml"))
	if matrix == nil {
		t.Fatal("found no suites in .github/workflows/nightly.yml")
	}
	if got := strings.Fields(strings.ReplaceAll(matrix[1], ",", "")); !slices.Equal(got, want) {
		t.Errorf("nightly.yml runs %v, but .ci/full runs %v", got, want)
	}
}
