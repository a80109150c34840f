package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

const (
	// Operator is the super user of a broker that has Users. It is in no namespace.
	Operator = "operator"
	// Password is the password of Operator and of all Users.
	Password = "made-up"

	// suiteTenant is the tenant whose namespace the clients of RunBroker are in with NAMESPACE=1.
	suiteTenant = "shop"

	plainLoginModule = "org.apache.kafka.common.security.plain.PlainLoginModule"
)

// InNamespace reports whether the environment has NAMESPACE=1.
func InNamespace(t testing.TB) bool {
	t.Helper()
	value := os.Getenv("NAMESPACE")
	if value != "" && value != "1" {
		t.Fatalf("NAMESPACE is %q, want 1", value)
	}
	return value == "1"
}

// SkipInNamespace skips a test that a member of a namespace cannot run.
func SkipInNamespace(t testing.TB, reason string) {
	t.Helper()
	if InNamespace(t) {
		t.Skip("not in a namespace: " + reason)
	}
}

// loginFlags are those of a broker that has Users.
var loginFlags = []string{"--authorizer-class-name=acl", "--super-users=User:" + Operator, "--sasl-enabled-mechanisms=PLAIN"}

// usersVariable returns the environment variable that defines the users of the second listener.
// It leaves the credentials file to the test.
func usersVariable(users []string) string {
	jaas := plainLoginModule + " required"
	for _, user := range users {
		jaas += fmt.Sprintf(" user_%s=%q", user, Password)
	}
	return "KAFKA_LISTENER_NAME_SASL_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG=" + jaas + ";"
}

// StoreNamespace stores a tenant whose namespace has the prefix "TENANT.", and waits until all
// brokers have it. Each key, such as "users=a,b", is one of the tenant's. b.Users must include Operator.
func (b *Broker) StoreNamespace(t testing.TB, tenant string, keys ...string) {
	t.Helper()
	client := b.ConnectOperator(t)
	defer client.Close()

	configPrefix := "kaasd.tenant." + tenant + "."
	var configs []kadm.AlterConfig
	for _, each := range append([]string{"namespace=true", "prefix=" + tenant + "."}, keys...) {
		key, value, _ := strings.Cut(each, "=")
		configs = append(configs, kadm.AlterConfig{Name: configPrefix + key, Value: &value})
	}
	results, err := kadm.NewClient(client).AlterBrokerConfigs(t.Context(), configs)
	Must(t, err)
	if results[0].Err != nil {
		t.Fatalf("store tenant %s: %v: %s", tenant, results[0].Err, results[0].ErrMessage)
	}

	describe := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ConfigNames: []string{configPrefix + "namespace"}},
	}}
	for i := range b.All() {
		Eventually(t, func() error {
			resp, err := describe.RequestWith(t.Context(), client.Broker(i+1))
			if err != nil {
				return err
			}
			if r := resp.Resources[0]; len(r.Configs) == 0 {
				return fmt.Errorf("broker %d lacks tenant %s (error: %v)", i+1, tenant, kerr.ErrorForCode(r.ErrorCode))
			}
			return nil
		})
	}
}

// Stored returns the name that a topic, group or transactional ID of the clients on Address has
// in files, metrics and the HTTP API.
func (b *Broker) Stored(name string) string { return b.prefix + name }

// ConnectOperator returns a client that may make cluster-wide calls. The caller closes it.
func (b *Broker) ConnectOperator(t testing.TB) *kgo.Client {
	t.Helper()
	options := []kgo.Opt{kgo.SeedBrokers(b.Address)}
	if b.Users != nil {
		options = []kgo.Opt{kgo.SeedBrokers(b.LoginAddress), kgo.SASL(plain.Auth{User: Operator, Pass: Password}.AsMechanism())}
	}
	client, err := kgo.NewClient(append(options, kgo.DisableClientMetrics())...)
	Must(t, err)
	return client
}

// OperatorFlags returns the flags with which a tool of Kafka or kaasd may make cluster-wide calls.
func (b *Broker) OperatorFlags(t testing.TB) []string {
	t.Helper()
	if b.Users == nil {
		return []string{"--bootstrap-server", b.Address}
	}
	path := filepath.Join(t.TempDir(), "operator.properties")
	properties := fmt.Sprintf("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"+
		"sasl.jaas.config=%s required username=%q password=%q;\n", plainLoginModule, Operator, Password)
	Must(t, os.WriteFile(path, []byte(properties), 0o600))
	return []string{"--bootstrap-server", b.LoginAddress, "--command-config", path}
}
