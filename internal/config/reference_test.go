package config

import (
	"flag"
	"fmt"
	"strings"
	"testing"
)

var rewrite = flag.Bool("rewrite", false, "update docs/reference/settings.md and the golden files")

func TestReferenceIsUpToDate(t *testing.T) {
	const path, marker = "../../docs/reference/settings.md", "-rewrite -->\n"
	head, _, _ := strings.Cut(readTestFile(t, path), marker)
	checkGolden(t, path, head+marker+reference())
}

func reference() string {
	var b strings.Builder
	code := func(names ...string) string { return "`" + strings.Join(names, "`, `") + "`" }
	b.WriteString("\n## Reference\n\n| Key | Type | Default | Description | Other names |\n|---|---|---|---|---|\n")
	for _, s := range Settings() {
		typ, def, others := s.Type, s.whenUnset, ""
		if s.Secret {
			typ = "secret"
		} else if s.Choices != nil {
			typ = code(s.Choices...)
		}
		if s.Default != "" {
			def = code(s.Default)
		}
		if names := append(s.KafkaVariables(), s.aliases...); len(names) > 0 {
			others = code(names...)
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s |\n", s.Key, typ, def, s.Help, others)
	}
	for _, section := range []struct {
		class class
		head  string
	}{
		{unsupported, "## Kafka settings that stop startup\n\nThese restrict access or protect data in ways that kaasd does not implement. " +
			"Kafka's default is accepted, as is a value that describes\nwhat kaasd does anyway. The last row covers names that no other table lists.\n\n| Settings | Fix |"},
		{replaced, "## Kafka settings that are ignored with a warning\n\n| Settings | Instead |"},
		{irrelevant, "## Kafka settings that are ignored\n\nOne log line lists them at startup.\n\n| Settings | Subject |"},
	} {
		b.WriteString("\n" + section.head + "\n|---|---|\n")
		for _, r := range append(rules[:len(rules):len(rules)], unknownSecurity) {
			if r.class == section.class {
				fmt.Fprintf(&b, "| %s | %s |\n", code(strings.Fields(r.names)...), r.note)
			}
		}
	}
	return b.String()
}
