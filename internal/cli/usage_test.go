package cli

import (
	"strings"
	"testing"

	"kaasd/internal/cli/exit"
)

func TestTaskWithoutCommandPointsToTheHelpThatExplainsIt(t *testing.T) {
	t.Parallel()
	for command, want := range map[string]string{
		"group import g":  "group reset", // not export, which is the most similar word
		"profile add one": "profile save",
	} {
		wantRun(t, nil, "", command, exit.Usage, `kaasd: unknown command .* \(see kaasd `+want+` --help\)`)
	}
}

func TestHelpOfPartitionListsNamesOneDefault(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"consume", "trim"} {
		help := strings.Join(strings.Fields(mustRun(t, nil, "topic", command, "--help")), " ")
		if !strings.Contains(help, "(default all) --profile") {
			t.Errorf("topic %s: got %q, want only (default all) for --partition", command, help)
		}
	}
}
