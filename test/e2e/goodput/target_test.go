//go:build e2e

package goodput

import (
	"context"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/test/harness"
	"kaasd/test/harness/container"
)

// target is a running broker or cluster with a user and a limit for each fleet.
type target struct {
	plain   string // host:port without a login or a limit
	login   string // host:port for the fleets
	caFile  string // empty without TLS
	http    string // host:port of a single node's metrics; otherwise empty
	from    site
	process *harness.Process // nil for a cluster
}

// site is where the fleets run.
type site struct {
	freeAddress func() string // which they can reach
	place       func(*exec.Cmd) *exec.Cmd
}

var nearby = site{harness.FreeAddress, func(cmd *exec.Cmd) *exec.Cmd { return cmd }}

// starter starts a target. The settings are flags for kaasd, and properties for Kafka.
type starter func(t *testing.T, from site, fleets []fleet, settings ...string) target

// usersOf returns the names, which are also the passwords.
func usersOf(fleets []fleet) (users []string) {
	for _, f := range fleets {
		for client := range f.clients() {
			users = append(users, strings.Replace(f.user(), "#", fmt.Sprint(client), 1))
		}
	}
	slices.Sort(users)
	return slices.Compact(users)
}

func writeFile(t *testing.T, name, text string) string {
	path := filepath.Join(t.TempDir(), name)
	harness.Must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// loginFlags returns the flags that define the fleets' users.
func loginFlags(t *testing.T, fleets []fleet) []string {
	var users []string
	for _, user := range usersOf(fleets) {
		users = append(users, fmt.Sprintf(`{"username":%q,"authType":"plain","plainPassword":%[1]q}`, user))
	}
	credentials := writeFile(t, "credentials.json", `{"users":[`+strings.Join(users, ",")+"]}")
	return []string{"--sasl-enabled-mechanisms=PLAIN", "--credentials-file=" + credentials}
}

// limitFlags returns the flags that define the fleets' users and limits, their neighbors, and the broker's memory.
func limitFlags(t *testing.T, fleets []fleet) []string {
	var quotas, pools []string
	members := map[string][]fleet{}
	for _, f := range fleets {
		if f.pool != "" {
			members[f.pool] = append(members[f.pool], f)
		}
		key := "fetch"
		if f.produces() {
			key = "produce"
		}
		switch f.limit {
		case "quota":
			quotas = append(quotas, fmt.Sprintf("{user: %s, %s: %d}", f.name(), key, rate))
		case "tenant":
			pools = append(pools, fmt.Sprintf("{name: %s, users: [%[1]s], %s: %d}", f.name(), key, rate))
		}
	}
	for pool, fleets := range members {
		pools = append(pools, fmt.Sprintf("{name: %s, users: [%s]}", pool, strings.Join(usersOf(fleets), ",")))
	}
	for _, id := range []string{container.Quiet, container.Busy} {
		pools = append(pools, fmt.Sprintf("{name: %s, client_ids: [%[1]s]}", id))
	}
	policy := fmt.Sprintf("version: 1\nquotas: [%s]\npools: [%s]", strings.Join(quotas, ","), strings.Join(pools, ","))
	return append(loginFlags(t, fleets),
		"--memory-limit=512MiB", // the chart's default
		"--quota-policy-file="+writeFile(t, "policy.yaml", policy))
}

func issueFor(t *testing.T, ca *certificatetest.Authority, address string) certificatetest.Pair {
	ip, _, _ := strings.Cut(address, ":")
	addIP := func(c *x509.Certificate) { c.IPAddresses = append(c.IPAddresses, net.ParseIP(ip)) }
	return ca.Issue(t, pkix.Name{CommonName: "broker"}, nil, addIP)
}

func tlsFlags(t *testing.T, ca *certificatetest.Authority, address string) []string {
	cert, key := issueFor(t, ca, address).Write(t, t.TempDir())
	return []string{"--tls-cert-file=" + cert, "--tls-key-file=" + key}
}

func addListener(b *harness.Broker, protocol, address string) {
	b.Flags = append(b.Flags, fmt.Sprintf("--listeners=PLAINTEXT://%s,%s://%s", b.Address, protocol, address))
}

func runSingleNode(t *testing.T, from site, fleets []fleet, settings ...string) target {
	return runBinary(t, harness.Binary(t), from, fleets, settings...)
}

func runBinary(t *testing.T, binary string, from site, fleets []fleet, settings ...string) target {
	b := harness.NewBroker(binary, t.TempDir(), append(limitFlags(t, fleets), settings...)...)
	to := target{plain: b.Address, login: from.freeAddress(), http: b.HTTP, from: from}
	addListener(b, "SASL_PLAINTEXT", to.login)
	b.Run(t)
	to.process = b.Process
	return to
}

// runClusterWithTLS runs three brokers that share each limit.
func runClusterWithTLS(t *testing.T, from site, fleets []fleet, settings ...string) target {
	ca := certificatetest.NewAuthority(t, "fleets")
	flags := append(limitFlags(t, fleets), "--quota-model=kafka", "--quota-scope=cluster")
	c := harness.NewCluster(t, harness.RunEtcd(t, 1), harness.RunMinIO(t), flags...)
	to := target{from: from, caFile: writeFile(t, "ca.pem", string(ca.Cert))}
	for range 3 {
		to.login = from.freeAddress()
		n := c.AddNode(append(tlsFlags(t, ca, to.login), settings...)...)
		to.plain = n.Address
		addListener(n.Broker, "SASL_SSL", to.login)
	}
	harness.Must(t, c.Start())
	return to
}

func runKafka(t *testing.T, from site, fleets []fleet, settings ...string) target {
	return runKafkaWith(t, harness.ServerJVM, from, fleets, settings...)
}

func runKafkaWith(t *testing.T, jvm []string, from site, fleets []fleet, settings ...string) target {
	logins := "org.apache.kafka.common.security.plain.PlainLoginModule required"
	for _, user := range usersOf(fleets) {
		logins += fmt.Sprintf(" user_%s=%[1]q", user)
	}
	to := target{login: from.freeAddress(), from: from}
	k := harness.RunKafka(t, jvm,
		"listeners=${listeners},SASL_PLAINTEXT://"+to.login,
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
		"sasl.enabled.mechanisms=PLAIN",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config="+logins+";",
		"group.initial.rebalance.delay.ms=3000", // the default of both brokers
		strings.Join(settings, "\n"),
	)
	to.plain = k.Address
	to.process = k.Process
	admin := kadm.NewClient(newClient(t, to))
	for _, f := range fleets {
		if f.limit != "none" {
			harness.Must(t, f.setQuota(t.Context(), admin))
		}
	}
	return to
}

// setQuota limits the fleet's user through the API.
func (f fleet) setQuota(ctx context.Context, admin *kadm.Client) error {
	user := f.name()
	key := "consumer_byte_rate"
	if f.produces() {
		key = "producer_byte_rate"
	}
	results, err := admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &user}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: key, Value: rate}},
	}})
	if err != nil {
		return err
	}
	return results[0].Err
}
