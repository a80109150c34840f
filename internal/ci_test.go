package internal

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestWorkflowHasAJobForEachStepOfCI(t *testing.T) {
	var want []string
	for _, step := range regexp.MustCompile(`(?m)^step make (\S+)$`).FindAllStringSubmatch(readText(t, ".ci/run"), -1) {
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
