package config

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"kaasd/internal/input/textfile"
)

const (
	plainLoginModule = "org.apache.kafka.common.security.plain.PlainLoginModule"
	scramLoginModule = "org.apache.kafka.common.security.scram.ScramLoginModule"
)

var jaasMechanisms = []string{"plain", "scram-sha-256", "scram-sha-512", "oauthbearer"}

func jaasKey(listener, mechanism string) string {
	return listenerKey(listener, mechanism+".sasl.jaas.config")
}

// readUsers collects the users defined outside the credentials file. A listener
// takes its PLAIN users from one source: its sasl.jaas.config, else the JAAS file,
// else Bitnami's variables.
func (l *loader) readUsers() {
	l.readBitnamiUsers()
	l.readJAASFile()
	for _, listener := range l.Listeners {
		for _, mechanism := range jaasMechanisms {
			e := l.values[jaasKey(listener.Name, mechanism)]
			if e.text == "" || mechanism == "oauthbearer" && !l.enablesOAuth(listener.Name) {
				continue
			}
			users, err := parseInlineJAAS(e.text)
			switch {
			case err != nil:
				l.check(e.errorf("%w", err))
			case !usesSASL(listener):
				l.warnf("%s has no effect because the listener uses %s (use SASL_SSL or SASL_PLAINTEXT)", e.label(), listener.Protocol)
			case mechanism == "plain":
				put(&l.PlainUsers, listener.Name, users)
			}
		}
	}
}

func parseInlineJAAS(text string) (map[string]string, error) {
	// Compose files continue lines with a backslash, because Kafka's images copy
	// variables into a properties file.
	modules, err := textfile.ParseJAAS(strings.ReplaceAll(text, "\\\n", ""))
	if err != nil {
		return nil, fmt.Errorf("invalid JAAS value: %w", err)
	}
	if len(modules) != 1 {
		return nil, fmt.Errorf("expected one login module, found %d (only the last option ends with a semicolon)", len(modules))
	}
	return plainUsers(modules)
}

// plainUsers returns the user_NAME options of the PLAIN modules. As in Kafka, the
// username and password options define no user, and a user's first entry wins.
func plainUsers(modules []textfile.LoginModule) (map[string]string, error) {
	users := map[string]string{}
	for _, m := range slices.Backward(modules) {
		if m.Class == scramLoginModule {
			continue
		}
		if m.Class == oauthLoginModule {
			if err := checkOAuthModule(m); err != nil {
				return nil, err
			}
			continue
		}
		if m.Class != plainLoginModule {
			// The class is not quoted: in malformed input it may be part of a password.
			return nil, errors.New("unsupported login module (use " + plainLoginModule + " or " + scramLoginModule + ")")
		}
		for option, password := range m.Options {
			name, ok := strings.CutPrefix(option, "user_")
			if !ok {
				continue
			}
			if name == "" || password == "" {
				return nil, errors.New("a user_NAME option has an empty name or password")
			}
			if _, after, ok := strings.Cut(password, "${"); ok && strings.Contains(after, "}") {
				return nil, errors.New("a password contains a ${...} placeholder, which kaasd does not expand (write the password itself)")
			}
			users[name] = password
		}
	}
	return users, nil
}

// readJAASFile reads each SASL listener's section of the JAAS file:
// name.KafkaServer if present, otherwise KafkaServer.
func (l *loader) readJAASFile() {
	file := l.jaasFile()
	if file.text == "" {
		return
	}
	if !l.anyListener(usesSASL) {
		l.warnf("%s: the JAAS file has no effect because no listener uses SASL", file.name)
		return
	}
	sections, err := readJAASSections(file.text)
	// Some images generate the file. Its absence only removes users, except that
	// it could restrict OAUTHBEARER tokens.
	if errors.Is(err, fs.ErrNotExist) && !l.anyListener(l.usesOAuth) {
		l.warnf("%s: the JAAS file %s does not exist, so its PLAIN users cannot authenticate (mount the file, or create the users with kaasd user add)",
			file.name, file.text)
		return
	}
	if err != nil {
		l.check(fileErrorf("%s: read JAAS file: %w (fix the file, or remove the option and define users in credentials.file)", file.name, err))
		return
	}
	for _, listener := range l.Listeners {
		if !usesSASL(listener) || l.values[jaasKey(listener.Name, "plain")].text != "" {
			continue
		}
		section := strings.ToLower(listener.Name) + ".KafkaServer"
		if sections[section] == nil {
			section = "KafkaServer"
		}
		switch users, err := plainUsers(sections[section]); {
		case err != nil:
			l.check(fileErrorf("%s: %s: %s: %w", file.name, file.text, section, err))
			return
		case sections[section] == nil:
			l.warnf("%s: %s has no KafkaServer section for listener %s", file.name, file.text, listener.Name)
		default:
			put(&l.PlainUsers, listener.Name, users)
		}
	}
}

func readJAASSections(path string) (map[string][]textfile.LoginModule, error) {
	text, err := readText(path)
	if err != nil {
		return nil, err
	}
	modules, err := textfile.ParseJAAS(text)
	if err != nil {
		return nil, textfile.WithPath(path, err)
	}
	sections := map[string][]textfile.LoginModule{}
	for _, m := range modules {
		if m.Context == "" {
			return nil, fmt.Errorf("%s: found an entry outside a section such as KafkaServer", path)
		}
		sections[m.Context] = append(sections[m.Context], m)
	}
	return sections, nil
}

func (c *Config) sameUsers(other *Config) bool {
	return maps.Equal(c.ScramUsers, other.ScramUsers) && maps.EqualFunc(c.PlainUsers, other.PlainUsers, maps.Equal)
}
