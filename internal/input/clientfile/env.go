package clientfile

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"kaasd/internal/input/textfile"
)

// A variable is a librdkafka property in upper case, after this prefix. The CAs are in base64, because
// docker run and kubectl read neither quotes nor values of several lines.
const (
	envPrefix = "KAFKA_"
	envCAKey  = "ssl.ca.base64"
)

var (
	plainValue        = regexp.MustCompile(`^[\w@%+=:,./\[\]-]*$`)
	doubleQuoteEscape = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `$`, `\$`, "`", "\\`")
)

// Env returns assignments of variables, quoted for a POSIX shell where necessary.
func (l Login) Env() (string, error) {
	all := l.librdkafkaSettings()
	if l.CAs != "" {
		all = append(all, setting{envCAKey, base64.StdEncoding.EncodeToString([]byte(l.CAs))})
	}
	text := "# " + l.Comment + "\n"
	for _, s := range all {
		name := envPrefix + strings.ToUpper(strings.ReplaceAll(s.key, ".", "_"))
		if strings.ContainsFunc(s.value, unicode.IsControl) {
			return "", fmt.Errorf("%s contains a control character, which a file of variables cannot hold", name)
		}
		text += name + "=" + quoteEnv(s.value) + "\n"
	}
	return text, nil
}

// EnvHasQuotes reports whether Env needs a reader that removes quotes.
func (l Login) EnvHasQuotes() bool { return !plainValue.MatchString(l.User + l.Password + l.Bootstrap) }

// maxEnvLine is the longest line that docker run --env-file reads. At twice that, Linux starts no
// program with the variable.
const maxEnvLine = 64<<10 - 1

// EnvWarning says why common readers cannot load the result of Env, or returns "".
func (l Login) EnvWarning() string {
	size := len(envPrefix+envCAKey+"=") + base64.StdEncoding.EncodedLen(len(l.CAs))
	if size <= maxEnvLine {
		return ""
	}
	return fmt.Sprintf("KAFKA_SSL_CA_BASE64 takes %d KiB, but Docker reads less than 64 KiB, "+
		"and above 128 KiB Linux starts no program", size>>10)
}

// quoteEnv uses one pair of quotes, because Docker Compose does not join quoted parts as a shell does.
func quoteEnv(value string) string {
	switch {
	case plainValue.MatchString(value):
		return value
	case !strings.ContainsAny(value, `'\`):
		return "'" + value + "'"
	}
	return `"` + doubleQuoteEscape.Replace(value) + `"`
}

var (
	envProtocol   = regexp.MustCompile(`(?m)^[ \t]*(export[ \t]+)?KAFKA_SECURITY_PROTOCOL=`)
	envAssignment = regexp.MustCompile(`^(?:export[ \t]+)?(\w+)=(.*)$`)
	// envValue matches what a shell would not expand: a bare word, or one in single or double quotes.
	envValue = regexp.MustCompile(
		`^(?:([^\s'"\\$\x60]*)|'([^']*)'|"((?:[^"\\$\x60]|\\.)*)")(?:[ \t]+#.*)?$`)
	envEscape = regexp.MustCompile(`\\(["\\$\x60])`)
)

// IsEnv reports whether decoded text describes a client in variables.
func IsEnv(text []byte) bool { return envProtocol.Match(text) }

// ParseEnv returns the librdkafka properties that the KAFKA_ variables in decoded text stand for.
// Unlike dotenv libraries, it rejects an expansion such as $x, which would change a password in
// silence, and its errors quote no value.
func ParseEnv(text []byte) ([]textfile.Property, error) {
	var all []textfile.Property
	number := 0
	fail := func(reason string) error { return &textfile.SyntaxError{Line: number, Reason: reason} }
	for line := range strings.Lines(string(text)) {
		number++
		line = strings.Trim(line, " \t\n")
		if line == "" || line[0] == '#' {
			continue
		}
		assignment := envAssignment.FindStringSubmatch(line)
		if assignment == nil {
			return nil, fail("expected NAME=VALUE on one line, without spaces around the =")
		}
		name, ok := strings.CutPrefix(assignment[1], envPrefix)
		if !ok {
			continue
		}
		if !utf8.ValidString(line) {
			return nil, fail(assignment[1] + ": the value is not valid UTF-8 (save the file as UTF-8)")
		}
		forms := envValue.FindStringSubmatch(assignment[2])
		if forms == nil {
			return nil, fail(assignment[1] + ": a shell would change or split the value (put it in single quotes)")
		}
		key := strings.ToLower(strings.ReplaceAll(name, "_", "."))
		value := forms[1] + forms[2] + envEscape.ReplaceAllString(forms[3], "$1")
		if key == envCAKey {
			pem, err := base64.StdEncoding.DecodeString(value)
			if err != nil {
				return nil, fail(assignment[1] + ": the value is not base64")
			}
			key = "ssl.ca.pem"
			value = string(pem)
		}
		all = append(all, textfile.Property{Key: key, Value: value, Line: number})
	}
	return all, nil
}
