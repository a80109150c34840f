package config

import (
	"slices"
	"strings"
	"testing"
)

// kafkaSettings returns "name=default", or "name", for each Kafka broker setting.
func kafkaSettings(t *testing.T) []string {
	lines := SplitList(readTestFile(t, "testdata/kafka-4.4-settings.txt"), "\n")
	lines = slices.DeleteFunc(lines, func(line string) bool { return line[0] == '#' })
	if len(lines) != 379 {
		t.Fatalf("got %d Kafka settings, want 379", len(lines))
	}
	return lines
}

func TestEveryKafkaSettingHasOneClass(t *testing.T) {
	x := newIndex(Settings())
	for _, line := range kafkaSettings(t) {
		name, _, _ := strings.Cut(line, "=")
		_, honored := x.find(entry{source: fromKafkaVariable, name: kafkaVariable(name)})
		if _, hasRule := findRule(name); honored == hasRule {
			t.Errorf("%s: honored = %t, has a rule = %t; want exactly one", name, honored, hasRule)
		}
	}
}

// spellings write a property as an input line for each source.
var spellings = []func(name, value string) string{
	func(name, value string) string { return "conf> " + name + "=" + value },
	func(name, value string) string { return "conf> " + name + ": '" + value + "'" },
	func(name, value string) string { return kafkaVariable(name) + "=" + value },
	func(name, value string) string { return kafkaVariable("cfg."+name) + "=" + value },
}

func TestKafkaDefaultsAreAccepted(t *testing.T) {
	settings := kafkaSettings(t)
	for _, spell := range spellings {
		var lines []string
		for _, line := range settings {
			if name, value, ok := strings.Cut(line, "="); ok {
				lines = append(lines, spell(name, value))
			}
		}
		c := mustLoad(t, lines...)
		got := c.settingWarnings()
		text := strings.Join(got, "\n")
		if len(got) != 2 || !strings.Contains(text, "=3 needs several brokers") || !strings.Contains(text, "needs no prefix") {
			t.Errorf("got warnings %q, want only those about Kafka's replication factors and dead-letter prefix", got)
		}
		if err := c.Validate(); err != nil || c.DataDir != "/tmp/kafka-logs" {
			t.Errorf("got data.dir %q, %v; want Kafka's default", c.DataDir, err)
		}
	}
}

func TestUnsupportedSettingsStopStartup(t *testing.T) {
	for _, r := range rules {
		if r.class != unsupported {
			continue
		}
		for name := range strings.FieldsSeq(strings.ReplaceAll(r.names, "*", "any")) {
			for _, spell := range spellings {
				for _, prefix := range []string{"", "listener.name.plaintext.", "listener.name.plaintext.scram-sha-256."} {
					line := spell(prefix+name, "hunter,2")
					c, err := Load(sources(t, line))
					checkNoSecret(t, c, err)
					if err == nil || !strings.Contains(normalize(err.Error()), name) || !strings.Contains(err.Error(), r.note) {
						t.Errorf("%s: got %v, want an error with the name and the fix", line, err)
					}
				}
				mustLoad(t, spell("listener.name.controller."+name, "hunter,2"))
			}
		}
	}
}

// TestPerListenerFormsAreClassified covers the settings that Kafka reads with a
// listener prefix.
func TestPerListenerFormsAreClassified(t *testing.T) {
	l := newLoader(Sources{})
	x := newIndex(perListenerSettings("PLAINTEXT"))
	perListener := rule{names: "ssl.* sasl.* principal.builder.class connections.max.reauth.ms max.connections max.connection.creation.rate num.network.threads"}
	for _, line := range kafkaSettings(t) {
		name, _, _ := strings.Cut(line, "=")
		e := entry{source: fromFile, name: listenerKey("PLAINTEXT", name)}
		_, honored := x.find(e)
		if _, known := l.ruleFor(e); perListener.matches(name) && !honored && !known {
			t.Errorf("%s is not classified", e.name)
		}
	}
}
