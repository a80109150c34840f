//go:build e2e

package monitoring

import (
	"crypto/x509/pkix"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"golang.org/x/crypto/bcrypt"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/test/harness"
)

const markupClientID = `<img src=x onerror=alert(1)> it's "$(false)" #?&` + "\n\u202e"

func TestUIOfLoadedBroker(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := startLoadedBroker(t, dir)
	browser := openBrowser(t, b, "ui.mjs", "http://"+b.HTTP+"/ui")
	browser.check(t, "light", "dark", "detail", "tenants", "tenantPage", "topics", "groups", "narrow", "keyboardOnly", "opensWithHistory")
	browser.check(t, "waitingClient")

	writeFile(t, dir, "credentials.json", "{")
	writeFile(t, dir, "policy.yaml", "version: 1\npoools: []\n")
	browser.check(t, "staleFiles", "withoutJavaScript")
}

// TestUIFromStartToOutage runs over TLS with basic authentication.
func TestUIFromStartToOutage(t *testing.T) {
	t.Parallel()
	ca := certificatetest.NewAuthority(t, "test CA")
	b := harness.RunSingleNode(t, "--quota-model", "kafka", "--memory-limit", "4GiB", "--http-config-file", writeWebConfig(t, ca))
	browser := openBrowser(t, b, "ui.mjs", "https://operator:test-secret@"+b.HTTP+"/ui/")
	browser.check(t, "empty")

	client := newClient(t, b.Address, markupClientID)
	keepProducing(t, client, "orders")
	writeFile(t, browser.dir, "http-password", "test-secret")
	writeFile(t, browser.dir, "ca.crt", string(ca.Cert))
	browser.check(t, "markupStaysText", "suggestionWithPassword")
	client.Close()

	harness.Run(t, harness.Command(b.Binary, "quota", "set", "--bootstrap-server", b.Address, "--client-id", "deployer", "mutation=0.01"))
	topic := kmsg.CreateTopicsRequestTopic{Topic: "wide", NumPartitions: 8, ReplicationFactor: 1}
	deployer := newClient(t, b.Address, "deployer", kgo.MaxVersions(kversion.V2_6_0())) // newer versions are rejected instead of muted
	_, err := deployer.Request(t.Context(), &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{topic}})
	must(t, err)
	browser.check(t, "mutationQuota")

	harness.Run(t, harness.Command(b.Binary, "quota", "set", "--bootstrap-server", b.Address, "--client-default", "produce=16KiB"))
	pods := []*kgo.Client{newClient(t, b.Address, "checkout-7d9f8b6c5-x2k4p"), newClient(t, b.Address, "checkout-7d9f8b6c5-b7zqw")}
	for _, pod := range pods {
		keepProducing(t, pod, "orders")
	}
	browser.check(t, "podsUnderDefaultQuota")
	for _, pod := range pods {
		pod.Close()
	}

	produceAsManyClients(t, b.Address, 10_000)
	browser.check(t, "manyClients")

	b.Kill()
	browser.check(t, "brokerGone")

	b.Flags = append(b.Flags, "--log-disk-reserve", "1000TiB")
	must(t, b.Start())
	browser.check(t, "brokerBackWithFullDisk", "fillingDisk")
}

func writeWebConfig(t *testing.T, ca *certificatetest.Authority) string {
	t.Helper()
	dir := t.TempDir()
	cert, key := ca.Issue(t, pkix.Name{CommonName: "broker"}, nil).Write(t, dir)
	hash, err := bcrypt.GenerateFromPassword([]byte("test-secret"), bcrypt.MinCost)
	must(t, err)
	const config = "tls_server_config: {cert_file: %q, key_file: %q}\nbasic_auth_users: {operator: %q}\n"
	return writeFile(t, dir, "web.yaml", fmt.Sprintf(config, cert, key, hash))
}
