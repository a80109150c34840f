package client

import (
	"fmt"
	"regexp"
	"strings"

	"kaasd/internal/cli/exit"
	"kaasd/internal/input/clientfile"
	"kaasd/internal/input/textfile"
)

// MaxFileSize limits properties files, key stores and password files.
const MaxFileSize = 16 << 20

// properties is a client properties file.
type properties struct {
	path    string
	byKey   map[string]property
	fromEnv bool // the file has variables
}

// property is one setting. Errors identify it by source and do not quote the
// value, which can contain a password if a line break is missing.
type property struct {
	source string // "file:line: key"
	value  string
}

// errorf reports an invalid value and points out causes that are easy to overlook.
func (p property) errorf(format string, args ...any) error {
	hint := ""
	switch {
	case strings.IndexAny(p.value, `"'`) == 0:
		hint = "; remove the quotes around the value"
	case strings.Contains(p.value, "\u00a0"):
		hint = "; the value contains a no-break space"
	}
	return exit.Errorf(exit.Input, "%s: %w%s", p.source, fmt.Errorf(format, args...), hint)
}

// get returns the first of keys that has a value. Callers list the Java name of
// a setting before the librdkafka name.
func (p properties) get(keys ...string) property {
	for _, key := range keys {
		if found := p.byKey[key]; found.value != "" {
			return found
		}
	}
	return property{source: p.path + ": " + keys[0]}
}

var (
	// embeddedProperty matches a value that has swallowed the following lines.
	embeddedProperty = regexp.MustCompile(`\s(security\.protocol|bootstrap\.servers|(sasl|ssl)\.[a-z.]+)\s*=`)
	dottedKey        = regexp.MustCompile(`^[a-z]+(\.[a-z]+)+$`)
)

func readProperties(file Input) (properties, error) {
	if file.Value == "" {
		return properties{byKey: map[string]property{}}, nil
	}
	text, err := textfile.Read(file.Value, MaxFileSize)
	if err != nil {
		return properties{}, exit.Errorf(exit.Input, "%s: %w", file.Name, err)
	}
	return parseProperties(file.Value, text)
}

// trimProperty is Java's String.trim, which Kafka applies to values. It keeps Unicode spaces.
func trimProperty(value string) string {
	return strings.TrimFunc(value, func(r rune) bool { return r <= ' ' })
}

// isLoginModule reports whether a property is one complete login module. Its options, such as
// ssl.truststore.location for a token endpoint, look like other properties.
func isLoginModule(key, value string) bool {
	if key != "sasl.jaas.config" || !strings.HasSuffix(value, ";") {
		return false
	}
	modules, err := textfile.ParseJAAS(value)
	return err == nil && len(modules) == 1
}

func parseProperties(path string, text []byte) (properties, error) {
	if clientfile.IsEnv(text) && textfile.Detect(text) == textfile.Environment {
		return parseVariables(path, text)
	}
	props := properties{path: path, byKey: map[string]property{}}
	entries, err := textfile.ParseProperties(text)
	for _, e := range entries {
		value := trimProperty(e.Value)
		props.byKey[e.Key] = property{fmt.Sprintf("%s:%d: %s", path, e.Line, e.Key), value}
		if err == nil && embeddedProperty.MatchString(value) && !isLoginModule(e.Key, value) {
			reason := "the value contains other properties (put each on its own line)"
			if dottedKey.MatchString(e.Key) {
				reason = e.Key + ": " + reason
			}
			err = &textfile.SyntaxError{Line: e.Line, Reason: reason}
		}
	}
	// Almost any file parses as properties. Check the kind unless the file
	// configures a client; it may configure a broker as well.
	if props.get("security.protocol", "bootstrap.servers").value == "" {
		if mismatch := textfile.Mismatch(text, "client properties", textfile.ClientProperties); mismatch != nil {
			err = mismatch
		}
	}
	return props, exit.Wrap(exit.Input, textfile.WithPath(path, err))
}

func parseVariables(path string, text []byte) (properties, error) {
	props := properties{path: path, byKey: map[string]property{}, fromEnv: true}
	entries, err := clientfile.ParseEnv(text)
	for _, e := range entries {
		props.byKey[e.Key] = property{fmt.Sprintf("%s:%d: %s", path, e.Line, e.Key), e.Value}
	}
	return props, exit.Wrap(exit.Input, textfile.WithPath(path, err))
}

// mayContainSecret reports whether a path or address seems to include other
// properties, URL credentials or PEM.
var mayContainSecret = regexp.MustCompile(`(?i)[=@"\n]|\.password[:\s]|-----`).MatchString

func redact(text string) string {
	if mayContainSecret(text) {
		return "[redacted]"
	}
	return text
}
