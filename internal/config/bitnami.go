package config

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
)

// bitnamiVariables are interpreted by the entrypoint of Bitnami's image. Each also
// has a NAME_FILE form that names a file with the value.
var bitnamiVariables = []string{
	"KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS", "KAFKA_INTER_BROKER_USER", "KAFKA_INTER_BROKER_PASSWORD",
	"KAFKA_CERTIFICATE_PASSWORD", "KAFKA_TLS_TYPE", "KAFKA_TLS_CLIENT_AUTH", "KAFKA_TLS_TRUSTSTORE_FILE",
}

func clientAuthVariable(listener string) string { return "KAFKA_TLS_" + listener + "_CLIENT_AUTH" }

func (l *loader) isBitnamiVariable(name string) bool {
	return name == "KAFKA_MOUNTED_CONF_DIR" ||
		slices.ContainsFunc(bitnamiVariables, func(v string) bool { return name == v || name == v+"_FILE" }) ||
		slices.ContainsFunc(l.listenerNames(), func(listener string) bool { return name == clientAuthVariable(listener) })
}

func (l *loader) bitnamiVariable(name string) entry {
	e := l.variable(name)
	if file := l.variable(name + "_FILE"); file.text != "" {
		e = l.readSecretFile(file, "a file that contains "+name)
	}
	if !l.check(checkJoinedLines(e, true)) {
		e.text = ""
	}
	return e
}

const bitnamiConfigDir = "/opt/bitnami/kafka/config"

// bitnamiFile returns the path of a file in the image's config directories, or "".
func (l *loader) bitnamiFile(name string) string {
	mounted := cmp.Or(l.sources.Env["KAFKA_MOUNTED_CONF_DIR"], l.sources.root+"/bitnami/kafka/config")
	for _, dir := range []string{mounted, l.sources.root + bitnamiConfigDir} {
		if path := filepath.Join(dir, name); exists(path) {
			return path
		}
	}
	return ""
}

func (l *loader) readBitnamiTLS() {
	set := func(key string, e entry) {
		if e.text != "" {
			l.set(key, e)
		}
	}
	set("ssl.client.auth", l.bitnamiVariable("KAFKA_TLS_CLIENT_AUTH"))
	set("tls.client.ca.file", l.bitnamiVariable("KAFKA_TLS_TRUSTSTORE_FILE"))
	for _, listener := range l.Listeners {
		set(listenerKey(listener.Name, "ssl.client.auth"), l.bitnamiVariable(clientAuthVariable(listener.Name)))
	}
	format, password := l.bitnamiVariable("KAFKA_TLS_TYPE"), l.bitnamiVariable("KAFKA_CERTIFICATE_PASSWORD")
	if !l.anyListener(usesTLS) {
		for _, e := range []entry{format, password} {
			if e.text != "" {
				l.warnf("%s has no effect because no listener uses TLS", e.name)
			}
		}
		return
	}
	for _, key := range []string{"ssl.keystore.password", "ssl.key.password", "ssl.truststore.password"} {
		set(key, password)
	}
	if !oneOf("", "JKS", "PEM")(format.text) {
		l.check(format.errorf("expected JKS or PEM"))
		return
	}
	l.findBitnamiStores(strings.ToLower(cmp.Or(format.text, "JKS")), format.text != "" || password.text != "")
}

// findBitnamiStores uses the stores mounted at the image's fixed paths, unless
// others are configured. expected is whether a variable refers to them.
func (l *loader) findBitnamiStores(extension string, expected bool) {
	setDefault := func(key, text string) {
		if _, ok := l.values[key]; !ok && text != "" {
			l.values[key] = entry{name: key, text: text}
		}
	}
	name := "certs/kafka.keystore." + extension
	keystore := l.bitnamiFile(name)
	if keystore == "" && !expected {
		return
	}
	if !l.anyValue("tls.cert.file", "ssl.keystore.location", "ssl.keystore.key") {
		if keystore == "" {
			l.check(fileErrorf("KAFKA_TLS_TYPE, KAFKA_CERTIFICATE_PASSWORD: cannot find %s/%s (mount the key store there, or set tls.cert.file)",
				bitnamiConfigDir, name))
		}
		setDefault("tls.cert.file", keystore)
		if extension == "pem" {
			setDefault("tls.key.file", l.bitnamiFile("certs/kafka.keystore.key"))
		}
	}
	if !l.anyValue("ssl.truststore.certificates") {
		setDefault("tls.client.ca.file", l.bitnamiFile("certs/kafka.truststore."+extension))
	}
	if l.anyListener(usesOnlyTLS) {
		setDefault("ssl.client.auth", "required") // the image's default, unlike Kafka's
	}
}

// anyValue reports whether one of the keys is set for the broker or a listener.
func (l *loader) anyValue(keys ...string) bool {
	for name, e := range l.values {
		if e.text != "" && slices.ContainsFunc(keys, func(key string) bool { return strings.HasSuffix(name, key) }) {
			return true
		}
	}
	return false
}

// readBitnamiUsers defines the client users on all SASL listeners, and the
// inter-broker user, which often serves as the administrator. The image's default
// password is public and is never used.
func (l *loader) readBitnamiUsers() {
	clients := l.bitnamiUsers("KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS", func(r rune) bool { return r == ',' || r == ';' || unicode.IsSpace(r) })
	interBroker := l.bitnamiUsers("KAFKA_INTER_BROKER_USER", "KAFKA_INTER_BROKER_PASSWORD", func(rune) bool { return false })
	if len(clients)+len(interBroker) == 0 {
		return
	}
	if _, ok := l.values["sasl.enabled.mechanisms"]; !ok {
		const imageDefault = "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"
		l.values["sasl.enabled.mechanisms"] = entry{text: imageDefault}
		l.SASLMechanisms = SplitList(imageDefault, ",")
	}
	property := func(name string) string {
		return strings.ToUpper(cmp.Or(l.variable("KAFKA_CFG_"+name).text, l.variable("KAFKA_"+name).text))
	}
	for _, listener := range l.Listeners {
		if usesSASL(listener) && slices.Contains(l.Mechanisms(listener.Name), "PLAIN") {
			users := maps.Clone(clients)
			if listener.Name == cmp.Or(property("INTER_BROKER_LISTENER_NAME"), "INTERNAL") {
				maps.Copy(users, interBroker)
			}
			put(&l.PlainUsers, listener.Name, users)
		}
	}
	l.ScramUsers = clients
	if strings.HasPrefix(property("SASL_MECHANISM_INTER_BROKER_PROTOCOL"), "SCRAM") {
		maps.Copy(l.ScramUsers, interBroker)
	}
}

// bitnamiUsers pairs a list of usernames with a list of passwords.
func (l *loader) bitnamiUsers(namesVariable, passwordsVariable string, isSeparator func(rune) bool) map[string]string {
	namesEntry, passwordsEntry := l.bitnamiVariable(namesVariable), l.bitnamiVariable(passwordsVariable)
	names := strings.FieldsFunc(cmp.Or(namesEntry.text, "user"), isSeparator) // the image's default name
	passwords := strings.FieldsFunc(passwordsEntry.text, isSeparator)
	users := map[string]string{}
	switch {
	case namesEntry.text == "" && passwordsEntry.text == "":
	case !l.anyListener(usesSASL):
		l.warnf("%s has no effect because no listener uses SASL", namesVariable)
	case len(names) != len(passwords):
		l.check(passwordsEntry.errorf("expected one password for each name in %s (names: %d, passwords: %d)", namesVariable, len(names), len(passwords)))
	default:
		for i, name := range names {
			users[name] = passwords[i]
		}
	}
	return users
}
