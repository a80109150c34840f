package config

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"kaasd/internal/auth"
	"kaasd/internal/auth/oauth"
	"kaasd/internal/limit"
	"kaasd/internal/metadata"
	"kaasd/internal/server"
)

// Describe returns the settings that DescribeConfigs reports besides the properties of
// package metadata. values omits those at their default, which are reported as
// DEFAULT_CONFIG. httpAddress is the bound one, which lets a Kafka client find the endpoint.
func (c Broker) Describe(httpAddress string) (properties []*metadata.Property, values map[string]string) {
	values = map[string]string{}
	add := func(p metadata.Property, value string) {
		properties = append(properties, &p)
		if p.NoDefault || value != p.Default {
			values[p.Name] = value
		}
	}
	for _, s := range Settings() {
		doc := strings.ToUpper(s.Help[:1]) + s.Help[1:] + "."
		hidden := s.isHidden() // such a value is not even passed on
		switch {
		case s.kafka && hidden:
			properties = append(properties, &metadata.Property{Name: s.Key, Type: metadata.Password, NoDefault: true, Doc: doc})
		case s.Key == "broker.rack" && c.Rack == "": // null, as in Kafka
			properties = append(properties, &metadata.Property{Name: s.Key, Type: s.kafkaType, NoDefault: true, Doc: doc})
		case s.describe, s.kafka && s.format != nil:
			add(metadata.Property{Name: s.Key, Type: s.kafkaType, Default: s.Default, Doc: doc}, s.format(&Config{Broker: c}))
		}
		for _, name := range s.aliases {
			describedElsewhere := name == "log.dirs" || name == "log.flush.scheduler.interval.ms"
			if !describedElsewhere && !hidden && s.format != nil {
				add(metadata.Property{Name: name, Type: s.kafkaType, Default: s.Default, Doc: doc}, s.format(&Config{Broker: c}))
			}
		}
	}
	for _, p := range slices.Concat(fixedProperties, shardProperties) {
		add(p, p.Default)
	}
	for _, name := range absentPlugins {
		p := metadata.Property{Name: name, Type: metadata.Class, NoDefault: true, Doc: "Java plugins are not supported."}
		properties = append(properties, &p)
	}
	// These report what the broker has made of a setting.
	add(metadata.Property{Name: "listeners", Type: metadata.String, NoDefault: true, Doc: "Addresses that the broker listens on."}, c.bound())
	add(metadata.Property{Name: "advertised.listeners", Type: metadata.String, NoDefault: true, Doc: "Addresses advertised to clients."}, c.Advertised())
	add(metadata.Property{Name: "log.dirs", Type: metadata.String, NoDefault: true, Doc: "Data directory."}, c.DataDir)
	add(metadata.Property{Name: "http.listen", Type: metadata.String, Doc: "Bound address of the HTTP endpoint; empty if it is disabled."}, httpAddress)
	add(metadata.Property{
		Name: "queued.max.request.bytes", Type: metadata.Long, Default: formatInt(limit.NewBudgets(0).Requests),
		Doc: "Memory limit in bytes for in-flight requests and responses.",
	}, formatInt(c.Budgets().Requests))
	authorizer := ""
	if c.Access.Enabled {
		authorizer = standardAuthorizer
	}
	add(metadata.Property{Name: "authorizer.class.name", Type: metadata.String, Doc: "Authorizer whose rules apply; empty if none is named."}, authorizer)
	add(metadata.Property{Name: "listener.security.protocol.map", Type: metadata.String, NoDefault: true, Doc: "Protocol of each listener."},
		strings.ReplaceAll(joinListeners(c.Listeners, func(l server.Listener) string { return fmt.Sprint(l.Protocol) }), "://", ":"))
	properties = append(properties, &metadata.Property{Name: "super.users", Type: metadata.Password, NoDefault: true, Doc: "Principals that bypass ACLs."})
	add(metadata.Property{Name: "controller.listener.names", Type: metadata.List, Doc: "KRaft controller listeners, which are not bound."},
		strings.Join(c.ControllerListeners, ","))
	add(metadata.Property{Name: "ssl.enabled.protocols", Type: metadata.List, Default: "TLSv1.2,TLSv1.3", Doc: "Enabled TLS versions."}, c.TLS.protocols())
	add(metadata.Property{
		Name: "ssl.principal.mapping.rules", Type: metadata.String, Default: "DEFAULT", Doc: "Rules that map a certificate subject to a username.",
	}, cmp.Or(c.TLS.Names, auth.DefaultMapping()).String())
	for _, name := range c.ListenerNames() {
		c.describeOverrides(name, func(key string, typ metadata.Type, value string) {
			p := metadata.Property{Name: listenerKey(name, key), Type: typ, NoDefault: true, Doc: "Value for one listener."}
			if typ == metadata.Password {
				properties = append(properties, &p)
			} else {
				add(p, value)
			}
		})
	}
	return properties, values
}

// describeOverrides reports the settings that a listener overrides, by their names without
// the listener's prefix. Those in sharedSettings have become broker-wide.
func (c Broker) describeOverrides(listener string, report func(key string, typ metadata.Type, value string)) {
	if mode, ok := c.TLS.ListenerClientAuth[listener]; ok {
		report("ssl.client.auth", metadata.String, string(mode))
	}
	if mechanisms, ok := c.ListenerSASLMechanisms[listener]; ok {
		report("sasl.enabled.mechanisms", metadata.List, strings.Join(mechanisms, ","))
	}
	if len(c.PlainUsers[listener]) > 0 {
		report("plain.sasl.jaas.config", metadata.Password, "")
	}
	for scope, lifetime := range c.SessionLifetimes {
		if scope.Listener == listener {
			report(strings.TrimPrefix(strings.ToLower(scope.Mechanism)+"."+reauthKey, "."), metadata.Long, formatMillis(lifetime))
		}
	}
	own := c.ListenerOAuth[listener]
	if own == nil {
		return
	}
	for _, s := range oauthSettings(func(c *Config) *oauth.Options { return &c.OAuth }) {
		value := s.format(&Config{OAuth: *own})
		switch {
		case !s.kafka || value == s.format(&Config{Broker: c}):
		case s.isHidden():
			report(s.Key, metadata.Password, "")
		default:
			report(s.Key, s.kafkaType, value)
		}
	}
}

// isHidden reports whether DescribeConfigs withholds the value. The URL can contain credentials.
func (s Setting) isHidden() bool { return s.Secret || s.Key == "sasl.oauthbearer.jwks.endpoint.url" }

// protocols returns the enabled TLS versions in Kafka's syntax.
func (t TLS) protocols() string {
	switch {
	case t.MinVersion == "1.3":
		return "TLSv1.3"
	case t.MaxVersion == "1.2":
		return "TLSv1.2"
	}
	return "TLSv1.2,TLSv1.3"
}

// ListenerNames returns the names of the listeners, in order.
func (c Broker) ListenerNames() []string {
	names := make([]string, len(c.Listeners))
	for i, l := range c.Listeners {
		names[i] = l.Name
	}
	return names
}

func (c Broker) bound() string {
	return joinListeners(c.Listeners, func(l server.Listener) string { return l.Address })
}

func (c Broker) Advertised() string {
	return joinListeners(c.Listeners, func(l server.Listener) string {
		if _, port, err := net.SplitHostPort(l.Address); err == nil && l.Port == 0 {
			return net.JoinHostPort(l.Host, port)
		}
		return l.Advertised()
	})
}

// joinListeners formats listeners in Kafka's syntax.
func joinListeners(all []server.Listener, address func(server.Listener) string) string {
	texts := make([]string, len(all))
	for i, l := range all {
		texts[i] = l.Name + "://" + address(l)
	}
	return strings.Join(texts, ",")
}
