//go:build e2e

package apps

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/internal/cli/client"
	"kaasd/test/harness"
)

// runShared runs a broker as kaasd init configures it, and connects as its operator.
func runShared(t *testing.T) (*harness.Broker, *cluster) { return runInitialized(t, "SASL_PLAINTEXT") }

// runSharedWithTLS adds a certificate from a private CA.
func runSharedWithTLS(t *testing.T) (*harness.Broker, *cluster) {
	ca := certificatetest.NewAuthority(t, "ca")
	cert, key := ca.Issue(t, pkix.Name{CommonName: "kaasd"}, nil).Write(t, t.TempDir())
	caFile := filepath.Join(t.TempDir(), "ca.crt")
	must(t, os.WriteFile(caFile, ca.Cert, 0o600))
	return runInitialized(t, "SASL_SSL", "--tls-cert", cert, "--tls-key", key, "--tls-ca", caFile)
}

func runInitialized(t *testing.T, protocol string, flags ...string) (*harness.Broker, *cluster) {
	binary, dir, address := harness.Binary(t), t.TempDir(), harness.FreeAddress()
	harness.Run(t, harness.Command(binary, append([]string{"init", dir, "--listen", address}, flags...)...))
	b := harness.RunSingleNode(t, "--config", filepath.Join(dir, "kaasd.yaml"), "--listeners", protocol+"://"+address,
		"--group-initial-rebalance-delay-ms=0")
	return b, logIn(t, binary, address, filepath.Join(dir, "admin.properties"))
}

// logIn connects with a client file that kaasd has written.
func logIn(t *testing.T, binary, address, path string) *cluster {
	text, err := os.ReadFile(path)
	must(t, err)
	login, err := client.ParseLogin(path, text, t.Errorf)
	must(t, err)
	access := []kgo.Opt{kgo.SASL(scram.Auth{User: login.User, Pass: login.Password}.AsSha512Mechanism())}
	if login.TLS {
		dialer := tls.Dialer{Config: &tls.Config{RootCAs: x509.NewCertPool()}}
		dialer.Config.RootCAs.AppendCertsFromPEM([]byte(login.CAs))
		access = append(access, kgo.Dialer(dialer.DialContext))
	}
	c := newCluster(t, address, access...)
	c.binary = binary
	c.login = path
	return c
}

// createNamespace creates a tenant with a namespace, and connects as its admin.
func (c *cluster) createNamespace(name, flags string) *cluster {
	path := filepath.Join(c.t.TempDir(), name+".properties")
	c.mustRun("", fmt.Sprintf("tenant create %s --namespace --client-properties %s %s", name, path, flags))
	return logIn(c.t, c.binary, c.address, path)
}

// loginProperties returns the client file once for each prefix of its keys.
func (c *cluster) loginProperties(prefixes ...string) (properties string) {
	text, err := os.ReadFile(c.login)
	must(c.t, err)
	for _, prefix := range prefixes {
		properties += regexp.MustCompile(`(?m)^(security|sasl)\.`).ReplaceAllString(string(text), prefix+"$1.")
	}
	return properties
}

func (c *cluster) wantTopics(want ...string) {
	c.t.Helper()
	topics, err := c.admin.ListTopics(c.t.Context())
	must(c.t, err)
	if diff := cmp.Diff(slices.Sorted(slices.Values(want)), topics.Names()); diff != "" {
		c.t.Errorf("topics (-want +got):\n%s", diff)
	}
}

// team runs a Streams application and a Connect worker. All teams use the same topics, groups,
// transactional IDs and connector name, and only their records differ.
type team struct {
	*cluster
	name          string
	file, rest    string // the connector's source, and the address of the worker
	app, worker   *harness.Process
	totals, lines *kgo.Client
}

func startTeam(operator *cluster, name, limits string) *team {
	t := operator.t
	m := &team{cluster: operator.createNamespace(name, limits), name: name, file: tempFile(t, ""), rest: harness.FreeAddress()}
	for _, topic := range []string{"customers", "orders", "totals", "lines"} {
		m.createTopic(topic, 1, nil)
	}
	m.produce(records("customers", "ann", name)...)
	classPath := harness.Cache("kafka-streams-"+harness.KafkaVersion, "*")
	m.app = start(t, harness.Java(classPath, "testdata/RegionTotals.java", m.address, t.TempDir(), m.login))
	login := m.loginProperties("", "producer.", "consumer.", "admin.")
	m.worker = startConnect(t, "cli.ConnectDistributed", fmt.Sprintf(workerProperties, m.address, m.rest)+login)
	m.totals = m.connect(kgo.ConsumeTopics("totals"))
	m.lines = m.connect(kgo.ConsumeTopics("lines"))
	return m
}

func (m *team) waitUntilReady() {
	must(m.t, m.worker.WaitUntil(func() bool {
		return putJSON(m.t, "http://"+m.rest+"/connectors/file/config", fmt.Sprintf(fileSource, m.file))
	}))
	m.wantNext(m.connect(kgo.ConsumeTopics("shop-regions-changelog")), m.name)
}

// feed adds the orders and lines with the numbers from first to last.
func (m *team) feed(first, last int) {
	m.produce(records("orders", "ann", numbered("order", first, last)...)...)
	f, err := os.OpenFile(m.file, os.O_WRONLY|os.O_APPEND, 0)
	must(m.t, err)
	defer f.Close()
	_, err = fmt.Fprintln(f, strings.Join(numbered(m.name+" line ", first, last), "\n"))
	must(m.t, err)
}

func (m *team) wantResults(first, last int) {
	m.t.Helper()
	m.wantNext(m.totals, numbered(m.name+"=", first, last)...)
	m.wantNext(m.lines, numbered(m.name+" line ", first, last)...)
}

// Two teams run the same applications with the same names. The broker is killed while all four
// are at work, and none of them is restarted.
func TestSameApplicationsInTwoNamespaces(t *testing.T) {
	t.Parallel()
	b, operator := runShared(t)
	teams := []*team{startTeam(operator, "shop", "--produce 100MiB"), startTeam(operator, "bank", "--produce 128KiB --burst 1s")}
	for _, m := range teams {
		m.waitUntilReady()
		m.feed(1, 500)
	}
	for _, m := range teams {
		m.wantResults(1, 100)
	}
	for _, m := range teams {
		m.feed(501, 3000)
	}
	teams[1].wantResults(101, 501)
	b.KillAndRestart(t)

	for _, m := range teams {
		// Each application copies this record to its changelog, which exceeds the bank's burst at any speed.
		operator.produce(records(m.name+".customers", "bob", strings.Repeat("x", 256<<10))...)
		m.feed(3001, 4500)
	}
	// The connector can hold back the last 1 KiB of a file.
	teams[0].wantResults(101, 4000)
	teams[1].wantResults(502, 4000)

	const throttled = `kaasd_quota_shared_throttled_requests_total{direction="produce",name=%q,scope="pool"}`
	must(t, b.WaitUntil(func() bool { return b.Metrics(t)[fmt.Sprintf(throttled, "bank")] > 0 }))
	if n, exists := b.Metrics(t)[fmt.Sprintf(throttled, "shop")]; n != 0 || !exists {
		t.Errorf("got %v throttled requests of shop (the series exists: %t), want 0", n, exists)
	}

	topics := []string{"customers", "orders", "totals", "lines", "connect-configs", "connect-offsets", "connect-status",
		"shop-regions-changelog", "shop-totals-changelog", "shop-totals-repartition"}
	var stored []string
	for _, m := range teams {
		m.wantTopics(topics...)
		for _, topic := range topics {
			stored = append(stored, m.name+"."+topic)
		}
	}
	operator.wantTopics(stored...)
}

// Commands tell a member what they tell a client of Apache Kafka in TestMigrationWithMirrorMaker.
func TestCommandsInANamespace(t *testing.T) {
	t.Parallel()
	_, operator := runShared(t)
	for _, name := range []string{"bank", "cafe"} { // the second has a neighbor with the same names
		operator.createNamespace(name, "").wantFacts()
	}
}
