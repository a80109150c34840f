package integration

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/auth/certificate"
	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/config"
)

const testStores = "../../internal/auth/certificate/testdata/stores/"

// Every password ends in "-secret".
const secureProperties = `listeners=SASL_SSL://127.0.0.1:0
ssl.keystore.location=` + testStores + `keystore.jks
ssl.keystore.password=store-secret
ssl.key.password=key-secret
listener.name.sasl_ssl.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
    user_alice="jaas-secret";
`

// startFromProperties starts a broker from a server.properties and variables.
func startFromProperties(t *testing.T, log *zap.Logger, properties string, env map[string]string) *brokertest.Broker {
	t.Helper()
	path := filepath.Join(t.TempDir(), "server.properties")
	if err := os.WriteFile(path, []byte(properties), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, err := config.Load(config.Sources{File: path, Env: env, Flags: map[string]string{"data-dir": config.InMemory, "http-listen": "127.0.0.1:0"}})
	if err != nil {
		t.Fatal(err)
	}
	cfg.Warn(log)
	return brokertest.StartLogged(t, log, func(c *broker.Config) { *c = cfg.Broker })
}

func trustTestStores(t *testing.T) *tls.Config {
	t.Helper()
	data, err := os.ReadFile(testStores + "ca.crt")
	if err != nil {
		t.Fatal(err)
	}
	cas, err := certificate.NewCABundle(certificate.Input{Data: data})
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Config{RootCAs: cas.Pool}
}

func TestConfiguredPasswordsWorkAndStayHidden(t *testing.T) {
	t.Parallel()
	core, logs := observer.New(zap.DebugLevel)
	b := startFromProperties(t, zap.New(core), secureProperties, map[string]string{"KAFKA_CLIENT_USERS": "bob", "KAFKA_CLIENT_PASSWORDS": "env-secret"})
	_, _, output := httpRequest(t, b, http.MethodGet, "/v1/status")
	for _, login := range []kgo.Opt{
		kgo.SASL(plain.Auth{User: "alice", Pass: "jaas-secret"}.AsMechanism()),
		kgo.SASL(scram.Auth{User: "bob", Pass: "env-secret"}.AsSha256Mechanism()),
	} {
		configs, err := kadm.NewClient(newClient(t, b.SASLSSL, login, kgo.DialTLSConfig(trustTestStores(t)))).DescribeBrokerConfigs(t.Context(), 1)
		if err != nil {
			t.Fatal(err)
		}
		described, err := json.Marshal(configs)
		if err != nil || !strings.Contains(string(described), "SASL_SSL://") {
			t.Fatalf("got %s, %v; want the broker configs", described, err)
		}
		output += string(described)
	}
	for _, entry := range logs.All() {
		output += fmt.Sprintln(entry.Message, entry.ContextMap())
	}
	if strings.Contains(output, "-secret") {
		t.Errorf("status, DescribeConfigs or the log contains a password:\n%s", output)
	}
}

func TestEnabledProtocolsLimitTLSVersions(t *testing.T) {
	t.Parallel()
	versions := map[string]uint16{"TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13}
	for enabled := range versions {
		b := startFromProperties(t, zap.NewNop(), secureProperties, map[string]string{"KAFKA_SSL_ENABLED_PROTOCOLS": enabled})
		for offered, version := range versions {
			client := trustTestStores(t)
			client.MinVersion, client.MaxVersion = version, version
			conn, err := tls.Dial("tcp", b.SASLSSL, client)
			if err == nil {
				conn.Close()
			}
			if got, want := err == nil, offered == enabled; got != want {
				t.Errorf("%s enabled, %s offered: connected = %t (%v), want %t", enabled, offered, got, err, want)
			}
		}
	}
}

func TestRetentionCheckIntervalIsConfigurable(t *testing.T) {
	t.Parallel()
	b := startFromProperties(t, zap.NewNop(), "listeners=PLAINTEXT://127.0.0.1:0\nlog.retention.ms=1\n", map[string]string{
		"KAFKA_LOG_RETENTION_CHECK_INTERVAL_MS": "20",
		"KAFKA_LOG_FLUSH_INTERVAL_MS":           "9223372036854775807",
	})
	client := newClient(t, b.Plain)
	admin := kadm.NewClient(client)
	if _, err := admin.CreateTopic(t.Context(), 1, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the record is deleted", func() bool {
		offsets, err := admin.ListStartOffsets(t.Context(), "t")
		return err == nil && offsets["t"][0].Offset == 1
	})
}
