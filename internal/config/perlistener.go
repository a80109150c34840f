package config

import (
	"strings"
	"time"

	"kaasd/internal/auth"
	"kaasd/internal/auth/certificate"
	"kaasd/internal/metadata"
	"kaasd/internal/server"
)

const listenerPrefix = "listener.name."

func listenerKey(listener, key string) string {
	return listenerPrefix + strings.ToLower(listener) + "." + key
}

// perListenerSettings returns the listener.name.NAME.* settings. They have no
// flags, because flags are registered before the listeners are known.
func perListenerSettings(name string) []Setting {
	all := []Setting{
		propertySetting(metadata.ListenerConnectionRate(name)),
		Setting{Key: listenerKey(name, "ssl.client.auth"), Type: TypeChoice, Choices: clientAuthModes, apply: func(c *Config, text string) error {
			put(&c.TLS.ListenerClientAuth, name, certificate.ClientAuth(text))
			return checkChoice(text, clientAuthModes)
		}}.inKafka().help("client certificate policy of this listener"),
		Setting{Key: listenerKey(name, "sasl.enabled.mechanisms"), Type: TypeList, apply: func(c *Config, text string) error {
			put(&c.ListenerSASLMechanisms, name, SplitList(text, ","))
			return nil
		}}.inKafka(),
		sessionLifetimeSetting(listenerKey(name, reauthKey), auth.SessionScope{Listener: name}),
	}
	for _, mechanism := range jaasMechanisms {
		scope := auth.SessionScope{Listener: name, Mechanism: strings.ToUpper(mechanism)}
		all = append(all, deferredSetting(jaasKey(name, mechanism), TypeText, "").inKafka().secret())
		all = append(all, sessionLifetimeSetting(listenerKey(name, mechanism+"."+reauthKey), scope))
	}
	for _, s := range append(listenerSettings(), tlsSettings()...) {
		if sharedSettings[s.Key] != nil {
			override := deferredSetting(listenerKey(name, s.kafkaNames()[0]), s.Type, "").inKafka()
			override.Secret = s.Secret
			all = append(all, override)
		}
	}
	return append(all, listenerOAuthSettings(name)...)
}

const reauthKey = "connections.max.reauth.ms"

func sessionLifetimeSetting(key string, scope auth.SessionScope) Setting {
	var lifetime time.Duration
	s := millisSetting(key, 0, func(*Config) *time.Duration { return &lifetime }).inKafka()
	parse := s.apply
	s.apply = func(c *Config, text string) error {
		err := parse(c, text)
		put(&c.SessionLifetimes, scope, lifetime)
		return err
	}
	return s
}

// put sets a map element, allocating the map if necessary.
func put[K comparable, V any](m *map[K]V, key K, v V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = v
}

// sharedSettings are per-listener in Kafka but broker-wide in kaasd. Each function
// reports whether the setting affects a listener.
var sharedSettings = map[string]func(*loader, server.Listener) bool{
	"tls.cert.file":                  servesCertificate,
	"ssl.keystore.password":          servesCertificate,
	"ssl.key.password":               servesCertificate,
	"ssl.keystore.certificate.chain": servesCertificate,
	"ssl.keystore.key":               servesCertificate,
	"ssl.enabled.protocols":          servesCertificate,
	"tls.client.ca.file":             verifiesClients,
	"ssl.truststore.password":        verifiesClients,
	"ssl.truststore.certificates":    verifiesClients,
	"ssl.principal.mapping.rules":    func(l *loader, s server.Listener) bool { return usesOnlyTLS(s) && verifiesClients(l, s) },
}

func servesCertificate(_ *loader, s server.Listener) bool { return usesTLS(s) }

func verifiesClients(l *loader, s server.Listener) bool {
	e, ok := l.values[listenerKey(s.Name, "ssl.client.auth")]
	if !ok && usesOnlyTLS(s) {
		e, ok = l.values["ssl.client.auth"]
	}
	return ok && usesTLS(s) && e.text != string(certificate.None)
}

// mergeSharedSettings turns per-listener values into broker-wide ones. It fails
// unless all affected listeners end up with the same value.
func (l *loader) mergeSharedSettings() {
	for _, s := range l.table {
		if sharedSettings[s.Key] != nil {
			l.check(l.mergeShared(s))
		}
	}
}

func (l *loader) mergeShared(s Setting) error {
	name := s.kafkaNames()[0]
	var override *entry
	var affected []string
	distinct := map[string]bool{}
	for _, listener := range l.Listeners {
		e, ok := l.values[listenerKey(listener.Name, name)]
		if !sharedSettings[s.Key](l, listener) {
			if ok {
				l.Ignored = append(l.Ignored, e.name)
			}
			continue
		}
		if ok {
			override = &e
		} else {
			e = l.value(s)
		}
		affected, distinct[e.text] = append(affected, listener.Name), true
	}
	if override == nil {
		return nil
	}
	if len(distinct) > 1 {
		return override.errorf("different values per listener are not supported (use the same %s for %s)", name, strings.Join(affected, ", "))
	}
	l.values[s.Key] = *override
	return nil
}
