package cli

import (
	"strings"
	"testing"

	"kaasd/internal/cli/exit"
)

func TestFullAccessCoversOnePrefix(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.must("acl add --user search --full-access search.")
	b.must("acl add --user other --full-access other.")
	b.want("acl list --user search",
		`topic +search\. +prefixed +all`, `group +search\. +prefixed +all`, `transactional-id +search\. +prefixed +all`)
	b.want("acl remove --user search --full-access search. --yes", "removed 3 ACLs")
	if out := b.must("acl list"); strings.Contains(out, "search") || strings.Count(out, "User:other") != 3 {
		t.Errorf("got %q, want only the three ACLs of the other user", out)
	}
	for flags, want := range map[string]string{
		"--full-access=":              "is not the beginning of a name",
		"--full-access a.*":           "without",
		"--full-access a. --topic b":  "use a second command",
		"--full-access a. --cluster":  "use a second command",
		"--full-access a. --producer": "use a second command",
	} {
		b.wantError("acl add --user a "+flags, exit.Usage, want)
	}
}
