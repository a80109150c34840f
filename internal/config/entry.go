package config

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"kaasd/internal/input/configunit"
)

// source is where an entry comes from, in ascending order of precedence.
type source int

const (
	fromDefault      source = iota
	fromInstallation        // the image or the package
	fromVolume              // a mounted volume of Kafka's images
	fromFile
	fromKafkaVariable
	fromVariable
	fromFlag
)

// entry is one name and value as the operator wrote them.
type entry struct {
	source   source
	name     string   // file key, variable or flag
	text     string   // trimmed
	items    []string // non-nil for a YAML list
	location string   // file:line
	yaml     bool
	joined   string // a YAML value that has absorbed the next item of a list
	rank     int    // among the names of a setting, a lower rank wins
}

// label identifies the entry at the start of a message.
func (e entry) label() string {
	if e.source == fromFile {
		return e.location + ": " + e.name
	}
	return e.name
}

func (e entry) origin() string {
	switch e.source {
	case fromFlag:
		return "flag " + e.name
	case fromVariable, fromKafkaVariable:
		return "variable " + e.name
	case fromFile:
		return "file " + e.location
	case fromInstallation:
		return "default of this installation"
	case fromVolume:
		return "mounted volume"
	}
	return "default"
}

func (e entry) errorf(format string, args ...any) error {
	return &Error{InFile: e.source == fromFile, Err: fmt.Errorf("%s: %w", e.label(), fmt.Errorf(format, args...))}
}

// property returns the normalized Kafka property name of a file key or of a
// KAFKA_ or KAFKA_CFG_ variable.
func (e entry) property() string {
	if e.source == fromKafkaVariable {
		return normalize(strings.TrimPrefix(strings.TrimPrefix(e.name, "KAFKA_"), "CFG_"))
	}
	return normalize(e.name)
}

// normalize lowercases a name and replaces each run of separators with a dot.
// Images disagree on how a variable spells the '_' and '-' in names such as
// listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config.
func normalize(name string) string {
	isSeparator := func(r rune) bool { return r == '.' || r == '_' || r == '-' }
	return strings.Join(strings.FieldsFunc(strings.ToLower(name), isSeparator), ".")
}

// commandVariables are the KAASD_ variables that are not settings.
var commandVariables = []string{"KAASD_CONFIG", "KAASD_BOOTSTRAP_SERVER", "KAASD_PROFILE", ImageVariable, overridesVariable}

// serviceLink matches the variables that Kubernetes injects for a Service, such
// as KAASD_SERVICE_HOST and KAASD_PORT_9092_TCP_ADDR.
var serviceLink = regexp.MustCompile(`_SERVICE_HOST$|_SERVICE_PORT|_PORT$|_TCP|_UDP`)

// entries returns the variables and flags.
func (s Sources) entries() []entry {
	var all []entry
	for _, name := range slices.Sorted(maps.Keys(s.Env)) {
		e := entry{source: fromKafkaVariable, name: name, text: strings.TrimSpace(s.Env[name])}
		switch {
		case strings.HasPrefix(name, "KAFKA_"), name == "CLUSTER_ID":
			all = append(all, e)
		case strings.HasPrefix(name, "KAASD_") && !slices.Contains(commandVariables, name):
			e.source = fromVariable
			all = append(all, e)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.Flags)) {
		all = append(all, entry{source: fromFlag, name: "--" + name, text: strings.TrimSpace(s.Flags[name])})
	}
	return all
}

// index finds the setting that an entry names.
type index map[spelling]match

type spelling struct {
	source source
	name   string
}

type match struct {
	setting Setting
	rank    int
}

func newIndex(table []Setting) index {
	x := make(index, 5*len(table)) // most settings have up to five spellings
	for _, s := range table {
		x[spelling{fromFlag, "--" + s.Flag()}] = match{s, 0}
		x[spelling{fromVariable, s.Variable()}] = match{s, 0}
		x[spelling{fromFile, s.Key}] = match{s, 0}
		for i, name := range s.aliases {
			x[spelling{fromFile, name}] = match{s, i + 1}
		}
		for i, name := range s.KafkaVariables() {
			x[spelling{fromKafkaVariable, name}] = match{s, i}
			x[spelling{fromKafkaVariable, entry{source: fromKafkaVariable, name: name}.property()}] = match{s, i}
		}
	}
	return x
}

func (x index) find(e entry) (match, bool) {
	m, ok := x[spelling{e.source, e.name}]
	if !ok && e.source == fromKafkaVariable {
		m, ok = x[spelling{e.source, e.property()}]
	}
	return m, ok
}

// names returns the valid names of a source, sorted.
func (x index) names(from source) []string {
	var names []string
	for s := range x {
		if s.source == from {
			names = append(names, s.name)
		}
	}
	slices.Sort(names)
	return names
}

// resolve returns e as a value of the matched setting.
func (m match) resolve(e entry) (entry, error) {
	e.rank = m.rank
	if e.items != nil {
		if m.setting.Type != TypeList {
			return e, e.errorf("expected a single value (%s), not a list", m.setting.Type)
		}
		e.text = strings.Join(e.items, cmp.Or(m.setting.separator, ","))
	}
	if e.source == fromFile && !e.yaml && !m.setting.Secret && strings.IndexAny(e.text, `"'`) == 0 {
		return e, e.errorf("quotes are part of the value in a properties file (remove them)")
	}
	if err := checkJoinedLines(e, m.setting.Secret); err != nil {
		return e, err
	}
	if m.setting.Type == TypeSize || m.setting.Type == TypeDuration { // these parse their own units
		return e, nil
	}
	// All later checks read Kafka's plain number, including those that guard retention.
	number, err := configunit.Parse(m.setting.Key, e.text)
	if err != nil {
		return e, e.errorf("%w", err)
	}
	e.text = number
	return e, nil
}

var (
	// embeddedSetting matches the start of a second setting inside a value.
	embeddedSetting = regexp.MustCompile(`(\s|\\n)([a-z][\w-]*(\.[a-z][\w-]*)+|listeners)\s*(=|:\s)|(KAFKA|KAASD)_\w+=|` +
		`(authorizer|listener|log|sasl|ssl|super|tls)(\.[\w-]+)+=|listeners=`)
	embeddedSecret = regexp.MustCompile(`(?i)(password|passphrase|secret)\s*(=|:\s)|LoginModule\s|\buser_\w+=|-----BEGIN`)
	// jaasOptions matches the parts of a JAAS value that may look like settings.
	jaasOptions = regexp.MustCompile(`[\w.-]+\s*=\s*("(\\.|[^"])*"|'[^']*')|\buser_[^=\s]+`)
)

// checkJoinedLines rejects a value that has absorbed the following lines. Their
// settings would be lost, and a parse error would quote their passwords.
func checkJoinedLines(e entry, secret bool) error {
	text := e.text
	if strings.HasSuffix(e.property(), "sasl.jaas.config") {
		text = jaasOptions.ReplaceAllString(text, "")
	}
	if embeddedSetting.MatchString(text) || !secret && embeddedSecret.MatchString(text) {
		return e.errorf("the value appears to contain another setting or a secret (put each setting on its own line)")
	}
	return nil
}
