package policy

import (
	"strings"
	"testing"
)

func TestWarningsAboutTypos(t *testing.T) {
	for text, want := range map[string]string{
		"exempt: {users: [CN=ann,OU=pay]}":                                            `exempt.users: the commas make 2 names (for one certificate name, write "CN=ann,OU=pay")`,
		"exempt: {client_ids: [\u201cetl\u201d]}":                                     "exempt.client_ids[0]: the typographic quotes",
		"quotas: [{user: a\u00a0, fetch: 1}]":                                         `quotas[0].user: the name "a\u00a0" includes`,
		"broker: {produce: 100Mb/s}":                                                  `broker.produce: "100Mb/s" is read as bytes`,
		"topics: [{name: a, fetch: 500.000}]":                                         `topics[0].fetch: the dot in "500.000"`,
		"pools: [{name: a, users: [a], max_groups: 2.000}]":                           `pools[0].max_groups: the dot in "2.000"`,
		"pools: [{name: a, users: [a], max_storage: 1GB}]":                            "pools[0]: max_storage counts only",
		"exempt: {users: ['CN=ann,OU=pay', 'a,b', Zo\u00eb]}\nbroker: {fetch: 1.5MB}": "",
	} {
		p, err := parse("version: 1\n" + text)
		if err != nil {
			t.Fatal(err)
		}
		if want != "" {
			want = "line 2: " + want
		}
		if got := strings.Join(p.Warnings(), "\n"); !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestWarningAboutAnIndentedItem(t *testing.T) {
	const joined = "\n    - loader\n     - indexer"
	for text, want := range map[string]bool{
		"exempt:\n  users:" + joined:                             true,
		"exempt:\n  client_ids:" + joined:                        true,
		"pools:\n- name: a\n  users:" + joined:                   true,
		"exempt:\n  users:\n    - loader\n\n     - indexer":      true,
		"exempt:\n  users:\n    - loader-1\n    - -indexer":      false,
		"exempt:\n  users:\n    - 'loader - indexer'\n    - etl": false,
	} {
		p, err := parse("version: 1\n" + text)
		if err != nil {
			t.Fatal(err)
		}
		got := strings.Join(p.Warnings(), "\n")
		if (got != "") != want || want && !strings.Contains(got, `- indexer" is one value`) {
			t.Errorf("%q: got %q, want a warning: %v", text, got, want)
		}
	}
	if _, err := parse("version: 1\npools:\n- name: a\n  users: [a]\n  topics:" + joined); err == nil {
		t.Error("joined topic names were accepted")
	}
}
