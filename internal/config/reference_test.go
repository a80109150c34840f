package config

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
)

var rewrite = flag.Bool("rewrite", false, "update docs/reference/settings.md and the golden files")

func TestReferenceIsUpToDate(t *testing.T) {
	const path, marker = "../../docs/reference/settings.md", "<!-- Generated below this line by \"make docs\". -->\n"
	head, _, _ := strings.Cut(readTestFile(t, path), marker)
	checkGolden(t, path, head+marker+settingsReference()+kafkaRulesReference())
}

func asCode(names ...string) string { return "`" + strings.Join(names, "`, `") + "`" }

// settingsReference lists the settings by section, except those that are plain Kafka properties.
func settingsReference() string {
	var b strings.Builder
	b.WriteString("\n## Reference\n\nKafka's settings for topics, retention, groups, transactions and connections keep their names and defaults. " +
		"`kaasd start --help-all` describes those too.\n")
	section := ""
	for _, s := range Settings() {
		if s.Section == propertySection {
			continue
		}
		if s.Section != section {
			section = s.Section
			fmt.Fprintf(&b, "\n### %s settings\n\n| Key | Default | Description |\n|---|---|---|\n", section)
		}
		byDefault := s.whenUnset
		if s.Default != "" {
			byDefault = asCode(s.Default)
		}
		fmt.Fprintf(&b, "| %s | %s | %s |\n", asCode(append([]string{s.Key}, s.aliases...)...), cmp.Or(byDefault, "none"), describeSetting(s))
	}
	return b.String()
}

// describeSetting adds to the help text what --help shows beside it.
func describeSetting(s Setting) string {
	switch {
	case s.Secret:
		return s.Help + " (secret)"
	case s.Choices != nil && !strings.Contains(s.Help, s.Choices[0]):
		return s.Help + ": " + asCode(s.Choices...)
	}
	return s.Help
}

// kafkaRulesReference lists the Kafka settings that kaasd does not have.
func kafkaRulesReference() string {
	names := map[class][]string{}
	var fixes strings.Builder
	for _, r := range append(slices.Clone(rules), unknownSecurity) {
		names[r.class] = append(names[r.class], strings.Fields(r.names)...)
		if r.class == unsupported {
			fmt.Fprintf(&fixes, "| %s | %s |\n", asCode(strings.Fields(r.names)...), r.note)
		}
	}
	return fmt.Sprintf(`
## Kafka settings that stop startup

These restrict access or protect data in ways that kaasd does not implement. The broker accepts only Kafka's default, or a value that describes what it does anyway.

| Settings | Fix |
|---|---|
%s
## Kafka settings that are ignored

The broker warns of these, and names a replacement:

%s.

It also ignores the settings of replication, KRaft, ZooKeeper, tiered storage, thread pools and the JVM, and lists them in one log line:

%s.
`, fixes.String(), asCode(names[replaced]...), asCode(names[irrelevant]...))
}
