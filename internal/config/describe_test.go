package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"kaasd/internal/auth"
	"kaasd/internal/auth/certificate"
	"kaasd/internal/auth/oauth"
	"kaasd/internal/metadata"
	"kaasd/internal/server"
)

func TestDescribeListsEveryKafkaSetting(t *testing.T) {
	properties, _ := Default().Describe("")
	for _, s := range Settings() {
		_, inMetadata := metadata.BrokerProperty(s.Key)
		described := slices.ContainsFunc(properties, func(p *metadata.Property) bool { return p.Name == s.Key })
		if s.kafka && !inMetadata && !described {
			t.Errorf("%s is not described", s.Key)
		}
	}
}

// Tools copy a broker's configs into a file, so kaasd must accept what it describes.
func TestFixedPropertiesAreKafkaSettingsThatLoad(t *testing.T) {
	settings := kafkaSettings(t)
	properties := slices.Concat(fixedProperties, shardProperties)
	for _, name := range absentPlugins {
		properties = append(properties, metadata.Property{Name: name})
	}
	for _, p := range properties {
		if !slices.ContainsFunc(settings, func(line string) bool { return strings.HasPrefix(line+"=", p.Name+"=") }) {
			t.Errorf("%s is not a Kafka setting", p.Name)
		}
		if r, ok := findRule(p.Name); !ok || r.classOf(p.Default) != irrelevant {
			t.Errorf("%s=%s is described, but not accepted as what kaasd does anyway", p.Name, p.Default)
		}
	}
}

func TestDescribeListenerOverrides(t *testing.T) {
	c := Default()
	c.Listeners = []server.Listener{{Name: "A"}, {Name: "B"}}
	c.ControllerListeners = []string{"C"}
	c.TLS.ListenerClientAuth = map[string]certificate.ClientAuth{"B": certificate.Required}
	c.SessionLifetimes = map[auth.SessionScope]time.Duration{{Listener: "A"}: time.Second, {Listener: "B", Mechanism: "PLAIN"}: time.Minute}
	c.PlainUsers = map[string]map[string]string{"A": {"alice": "hunter2"}}
	own := c.OAuth
	own.Issuer = "issuer"
	own.JWKSURL = "https://alice:hunter2@idp.invalid"
	c.ListenerOAuth = map[string]*oauth.Options{"A": &own}

	properties, values := c.Describe("")
	var got []string
	for _, p := range properties {
		if strings.Contains(p.Name, listenerPrefix) || p.Name == "controller.listener.names" {
			got = append(got, fmt.Sprintf("%s=%s %t", p.Name, values[p.Name], p.Type == metadata.Password))
		}
	}
	slices.Sort(got)
	want := []string{
		"controller.listener.names=C false",
		"listener.name.a.connections.max.reauth.ms=1000 false",
		"listener.name.a.plain.sasl.jaas.config= true",
		"listener.name.a.sasl.oauthbearer.expected.issuer=issuer false",
		"listener.name.a.sasl.oauthbearer.jwks.endpoint.url= true",
		"listener.name.b.plain.connections.max.reauth.ms=60000 false",
		"listener.name.b.ssl.client.auth=required false",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
