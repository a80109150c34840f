//go:build e2e

package e2e

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// password protects every user and key store in testdata/deployments.
const password = "test-secret"

// TestKafkaDeployment starts kaasd from settings written for Apache Kafka, sets a quota
// with kafka-configs.sh, throttles a Java producer and finds it in /metrics.
func TestKafkaDeployment(t *testing.T) {
	binary := harness.Binary(t)
	tests := []struct {
		file, protocol, user string
		prepare              func(t *testing.T, dir string)
		soakOnly             bool
	}{
		{"apache.env", "PLAINTEXT", "ANONYMOUS", nil, true},
		{"confluent.env", "PLAINTEXT", "ANONYMOUS", nil, false},
		{"bitnami.env", "SASL_PLAINTEXT", "alice", nil, true},
		{"server.properties", "SASL_SSL", "alice", writeKeyStores, false},
		{"many-users.env", "SASL_PLAINTEXT", "user-7531", writeManyUsers, true},
	}
	for _, tt := range tests {
		t.Run(tt.file, func(t *testing.T) {
			if tt.soakOnly {
				soak.Only(t)
			}
			dir := t.TempDir()
			if tt.prepare != nil {
				tt.prepare(t, dir)
			}
			b := startDeployment(t, binary, tt.file, dir)
			harness.Metrics(t, b.HTTP) // a scrape while all users are idle must not use up the series
			config := writeClientConfig(t, dir, tt.protocol, tt.user)
			connection := []string{"--bootstrap-server", b.Address, "--command-config", config}

			harness.RunTool(t, "ConfigCommand", append(connection, "--alter", "--user", tt.user, "--add-config", "producer_byte_rate=10240")...)
			if out := harness.Run(t, harness.Command(binary, append([]string{"quota", "describe", "--user", tt.user}, connection...)...)); !strings.Contains(out, "10 KiB/s") {
				t.Errorf("kaasd quota describe: got %q, want 10 KiB/s", out)
			}
			// One record of twice the burst is throttled however slow the producer is.
			out := harness.Run(t, harness.Tool("ProducerPerformance", append(connection,
				"--topic", "orders", "--num-records", "1", "--record-size", "20480", "--throughput", "-1", "--print-metrics")...))
			if !regexp.MustCompile(`produce-throttle-time-max:\S+\s*: [1-9]`).MatchString(out) {
				t.Errorf("the producer reports no throttle:\n%s", out)
			}
			series := fmt.Sprintf(`kaasd_quota_entity_throttled_requests_total{client_id="",quota="produce",user=%q}`, tt.user)
			if got := harness.Metrics(t, b.HTTP)[series]; got < 1 {
				t.Errorf("%s = %v, want at least 1", series, got)
			}

			if _, err := os.Stat(filepath.Join(dir, "data", "orders-0")); err != nil {
				t.Errorf("the log is not in the configured directory: %v", err)
			}
			if tt.protocol != "PLAINTEXT" && servesAnonymous(t, b.Address) {
				t.Error("the broker serves a client without credentials")
			}
			if strings.Contains(b.Output(), password) {
				t.Errorf("the log contains a password:\n%s", b.Output())
			}
		})
	}
}

// startDeployment starts kaasd from a file in testdata/deployments.
func startDeployment(t *testing.T, binary, file, dir string) *harness.Broker {
	t.Helper()
	// Occupy the controller's port, so that startup fails if kaasd binds it.
	controller, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer controller.Close()
	template, err := os.ReadFile(filepath.Join("testdata", "deployments", file))
	if err != nil {
		t.Fatal(err)
	}
	b := harness.NewBroker(binary, dir)
	_, port, _ := net.SplitHostPort(b.Address)
	values := map[string]string{"CLIENT": b.Address, "CLIENT_PORT": port, "INTERNAL": harness.FreeAddress(), "CONTROLLER": controller.Addr().String(), "DIR": dir}
	settings := os.Expand(string(template), func(name string) string { return values[name] })

	cmd := harness.Command(binary, "start", "--http-listen", b.HTTP)
	cmd.Dir = dir
	if filepath.Ext(file) == ".env" {
		cmd.Env = append(cmd.Env, strings.Split(strings.TrimSpace(settings), "\n")...)
	} else {
		cmd.Args = append(cmd.Args, writeFile(t, dir, file, settings))
	}
	if b.Process, err = harness.StartBroker(cmd); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Kill)
	return b
}

func servesAnonymous(t *testing.T, address string) bool {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	return client.Ping(t.Context()) == nil
}

func writeClientConfig(t *testing.T, dir, protocol, user string) string {
	text := "security.protocol=" + protocol + "\n"
	if strings.HasPrefix(protocol, "SASL") {
		text += "sasl.mechanism=PLAIN\nsasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required " +
			fmt.Sprintf("username='%s' password='%s';\n", user, password)
	}
	if strings.HasSuffix(protocol, "SSL") {
		text += fmt.Sprintf("ssl.truststore.location=%s/trust.p12\nssl.truststore.password=%s\n", dir, password)
	}
	return writeFile(t, dir, "client.properties", text)
}

// writeKeyStores creates a JKS key store for the broker and a PKCS12 trust store for clients.
func writeKeyStores(t *testing.T, dir string) {
	for _, args := range []string{
		"-genkeypair -keystore server.jks -storetype JKS -keyalg RSA -dname CN=localhost -ext SAN=IP:127.0.0.1 -keypass " + password,
		"-exportcert -keystore server.jks -file server.crt",
		"-importcert -keystore trust.p12 -storetype PKCS12 -file server.crt -noprompt",
	} {
		cmd := harness.Command("keytool", append(strings.Fields(args), "-storepass", password)...)
		cmd.Dir = dir
		harness.Run(t, cmd)
	}
}

func writeManyUsers(t *testing.T, dir string) {
	users := make([]string, 10_000)
	for i := range users {
		users[i] = fmt.Sprintf(`{"username":"user-%d","authType":"plain","plainPassword":%q,"quotas":{"producerMaxByteRatePerBroker":1048576}}`, i, password)
	}
	writeFile(t, dir, "credentials.json", `{"version":1,"users":[`+strings.Join(users, ",")+`]}`)
}

// writeFile creates a file in dir and returns its path.
func writeFile(t *testing.T, dir, name, content string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
