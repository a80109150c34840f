package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"kaasd/internal/input/textfile"
)

// classify handles the entries that name no setting.
func (l *loader) classify(entries []entry) {
	x := l.index()
	for _, e := range entries {
		if e.source == fromFile && !l.check(variableInFile(e, x)) {
			continue
		}
		switch {
		case e.source == fromVariable && serviceLink.MatchString(e.name):
		case e.source == fromVariable:
			hint := textfile.DidYouMean(e.name, append(x.names(fromVariable), commandVariables...), "kaasd config env lists them")
			l.check(&Error{Err: fmt.Errorf("unknown variable %s%s", e.name, hint)})
		case e.source == fromKafkaVariable && l.isImageVariable(e.name):
		case e.source == fromFile && !isPlausibleKey(e):
			l.check(fileErrorf("%s: expected a setting name and a value (is this the rest of the previous line?)", e.location))
		default:
			l.classifyKafkaEntry(e, x)
		}
	}
}

var (
	propertyKey = regexp.MustCompile(`^[a-z][a-z0-9]*(\.[\w-]+)+$`)
	yamlKey     = regexp.MustCompile(`^\pL[\pL\w.-]*$`)
)

// undottedKeys are names that guides print beside a broker's settings: those of clients, connectors, Kafka's
// tools and ZooKeeper. JAAS options such as username are left out, because they show a broken line.
var undottedKeys = strings.Fields(`port acks retries debug name topic topics partitions replicas
	bootstrap-server broker-list replication-factor zookeeper
	clientPort dataDir dataLogDir initLimit maxClientCnxns syncLimit tickTime`)

// isPlausibleKey reports whether an unrecognized file key is safe to print. When
// a continued line loses its backslash, a password or PEM data parses as a key.
func isPlausibleKey(e entry) bool {
	if e.yaml {
		return yamlKey.MatchString(e.name)
	}
	_, known := findRule(e.name)
	known = known || strings.HasPrefix(e.name, listenerPrefix) || strings.HasPrefix(e.name, "confluent.")
	isName := propertyKey.MatchString(e.name) || slices.Contains(undottedKeys, e.name)
	return isName && (known || e.text != "")
}

func (l *loader) classifyKafkaEntry(e entry, x index) {
	r, known := l.ruleFor(e)
	if (known || e.source == fromFile) && !l.check(checkJoinedLines(e, true)) {
		return
	}
	if !known && e.source == fromFile {
		hint := textfile.DidYouMean(strings.ToLower(e.name), x.names(fromFile), "kaasd config init prints all keys")
		err := fileErrorf("%s: unknown key %q%s", e.location, e.name, hint)
		if e.yaml || r.classOf(e.text) == unsupported {
			l.check(err)
			return
		}
		// Kafka allows unknown properties, which plugins may read.
		l.warnf("%v", err)
	}
	switch r.classOf(e.text) {
	case unsupported:
		l.check(e.errorf("not supported, and unsafe to ignore (%s)", r.note))
		return
	case replaced:
		l.warnf("%s has no effect (%s)", e.label(), r.note)
	case irrelevant:
	}
	l.Ignored = append(l.Ignored, e.name)
}

var mechanismPrefix = regexp.MustCompile(`^(plain|oauthbearer|scram\.sha\.(256|512))\.`)

// ruleFor returns the rule for an entry and whether its name is known.
func (l *loader) ruleFor(e entry) (r rule, known bool) {
	name := e.property()
	if strings.HasPrefix(name, listenerPrefix) {
		listener, rest := l.splitListener(name)
		switch {
		case listener == "":
			return rule{class: replaced, note: "there is no listener with that name"}, !e.yaml
		case slices.Contains(l.controllers, listener), strings.HasPrefix(rest, "gssapi."),
			strings.HasPrefix(rest, "oauthbearer.") && !l.enablesOAuth(listener):
			return rule{}, true
		case oauthCallbackHandler.matches(rest):
			return oauthCallbackHandler, true
		case listenerConnectionLimit.matches(rest):
			return listenerConnectionLimit, true
		}
		name = mechanismPrefix.ReplaceAllString(rest, "")
	}
	if strings.HasPrefix(name, "sasl.oauthbearer.") && !slices.ContainsFunc(l.listenerNames(), l.enablesOAuth) {
		return rule{}, true
	}
	if l.clustered() && (quorumVoters.matches(name) || tieredStorage.matches(name)) {
		return rule{}, true
	}
	if quorumVoters.matches(name) && l.holdsData(l.dataDir()) { // an upgrade must not stop the broker
		return rule{replaced, name, oneBrokerOrCluster, quorumVoters.accepts}, true
	}
	if jwtValidator.matches(name) {
		return jwtValidator, true
	}
	if r, ok := findRule(name); ok {
		return r, true
	}
	if mechanismPrefix.ReplaceAllString(name, "") == "connections.max.reauth.ms" {
		return rule{unsupported, name, "remove it and set connections.max.reauth.ms for the whole broker", oneOf("0")}, true
	}
	if unknownSecurity.matches(name) && !serviceLink.MatchString(e.name) {
		return unknownSecurity, false
	}
	return rule{}, false
}

// splitListener splits a normalized listener.name.NAME.REST, or returns "" if
// NAME is unknown. Normalized names are ambiguous: with listeners A and A_SSL,
// listener.name.a.ssl.provider fits both. A split with a known REST is preferred,
// then the longest NAME.
func (l *loader) splitListener(name string) (listener, rest string) {
	for _, c := range l.listenerNames() {
		after, ok := strings.CutPrefix(name, normalize(listenerPrefix+c)+".")
		if !ok {
			continue
		}
		if _, known := findRule(after); known {
			return c, after
		}
		if len(c) > len(listener) {
			listener, rest = c, after
		}
	}
	return listener, rest
}
