//go:build e2e

package monitoring

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/test/harness"
)

const loadedCredentials = `{"version": 1, "users": [
  {"username": "alice", "authType": "plain", "plainPassword": "test-secret", "quotas": {"producerMaxByteRatePerBroker": 16384}}
]}`

const loadedPolicy = `version: 1
quotas:
  - {user: alice, produce: 8KiB}
  - {client_id: shipping, produce: 1MiB}
broker: {produce: 512KiB}
pools:
  - {name: batch, client_ids: ["batch-*"], produce: 32KiB, weight: 2, max_connections: 50}
topics:
  - {name: "logs.*", produce: 8KiB, mode: observe}
`

// startLoadedBroker runs a broker with every kind of limit, clients that exceed them, a lagging
// group and a failed request. Its files are in dir.
func startLoadedBroker(t *testing.T, dir string) *harness.Broker {
	t.Helper()
	ca, secure := certificatetest.NewAuthority(t, "test CA"), harness.FreeAddress()
	cert, key := ca.Issue(t, pkix.Name{CommonName: "broker"}, nil).Write(t, dir)
	b := harness.NewBroker(harness.Binary(t), t.TempDir())
	b.Flags = []string{
		"--listeners", "PLAINTEXT://" + b.Address + ",SASL_SSL://" + secure,
		"--sasl-enabled-mechanisms", "PLAIN", "--tls-cert-file", cert, "--tls-key-file", key,
		"--credentials-file", writeFile(t, dir, "credentials.json", loadedCredentials),
		"--quota-model", "kafka", "--quota-policy-file", writeFile(t, dir, "policy.yaml", loadedPolicy),
	}
	must(t, b.Start())
	t.Cleanup(b.Kill)

	alice := plain.Auth{User: "alice", Pass: "test-secret"}.AsMechanism()
	keepProducing(t, newClient(t, secure, "billing", kgo.SASL(alice), kgo.DialTLSConfig(&tls.Config{RootCAs: certificatetest.Pool(ca)})), "orders")
	keepProducing(t, newClient(t, b.Address, "batch-1"), "logs.app")

	// The group commits the first of five records.
	consumer := newClient(t, b.Address, "shipping", kgo.ConsumerGroup("shipping"), kgo.DisableAutoCommit())
	for range 5 {
		must(t, consumer.ProduceSync(t.Context(), &kgo.Record{Topic: "invoices"}).FirstErr())
	}
	consumer.AddConsumeTopics("invoices")
	must(t, consumer.CommitRecords(t.Context(), consumer.PollRecords(t.Context(), 1).Records()...))

	// Another group loses three records.
	kaasd := func(args ...string) {
		harness.Run(t, harness.Command(b.Binary, append(args, "--bootstrap-server", b.Address)...))
	}
	kaasd("topic", "create", "clicks", "--partitions", "1", "--config", "retention.bytes=1048576")
	for range 5 {
		must(t, consumer.ProduceSync(t.Context(), &kgo.Record{Topic: "clicks"}).FirstErr())
	}
	kaasd("group", "reset", "stats", "--topic", "clicks", "--to", "0", "--yes")
	kaasd("topic", "trim", "clicks", "--to", "3", "--yes")

	_, err := consumer.Request(t.Context(), &kmsg.HeartbeatRequest{Group: "shipping", MemberID: "unknown"})
	must(t, err)
	return b
}

func newClient(t *testing.T, address, id string, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(address), kgo.ClientID(id), kgo.AllowAutoTopicCreation(),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

// keepProducing produces up to 160 KiB/s until the test ends.
func keepProducing(t *testing.T, client *kgo.Client, topic string) {
	t.Helper()
	produce := func() error {
		return client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: make([]byte, 8<<10)}).FirstErr()
	}
	must(t, produce())
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	wg.Go(func() {
		for produce() == nil && t.Context().Err() == nil {
			time.Sleep(50 * time.Millisecond)
		}
	})
}

// produceAsManyClients sends one Produce request for each of n client IDs.
func produceAsManyClients(t *testing.T, address string, n int) {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	go io.Copy(io.Discard, conn)
	for i := range n {
		formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID(fmt.Sprintf("device-%04d", i)))
		_, err := conn.Write(formatter.AppendRequest(nil, &kmsg.ProduceRequest{Version: 7, Acks: 1}, int32(i)))
		must(t, err)
	}
}
