//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

func TestPodsShareAPrefixQuota(t *testing.T) {
	b := harness.RunSingleNode(t, "--quota-model=kafka")
	for _, args := range []string{
		"--user ANONYMOUS --client-id-prefix checkout- produce=1000",
		"--client-id-prefix batch- produce=2000",
		"--user ANONYMOUS fetch=3000000",
	} {
		harness.Run(t, harness.Command(harness.Binary(t), strings.Fields("quota set --bootstrap-server "+b.Address+" "+args)...))
	}
	b.KillAndRestart(t)

	// Each pod stays below the burst of 10,000 bytes. Together they exceed it.
	harness.CreateTopic(t, []string{b.Address}, "orders", 1, nil)
	const series = `kaasd_quota_entity_throttled_requests_total{client_id="prefix:checkout-",quota="produce",user="ANONYMOUS"}`
	pod := 0
	harness.Eventually(t, func() error {
		pod++
		client, err := kgo.NewClient(kgo.SeedBrokers(b.Address), kgo.ClientID(fmt.Sprint("checkout-", pod)),
			kgo.ProducerBatchCompression(kgo.NoCompression()))
		harness.Must(t, err)
		defer client.Close()
		harness.Must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 6000)}).FirstErr())
		if b.Metrics(t)[series] == 0 {
			return fmt.Errorf("none of %d pods was throttled", pod)
		}
		return nil
	})

	for types, want := range map[string]string{
		"--entity-type users":                       "Quota configs for user-principal 'ANONYMOUS' are consumer_byte_rate=3000000.0",
		"--entity-type clients":                     "",
		"--entity-type users --entity-type clients": "",
	} {
		var got []string
		output := harness.RunTool(t, "ConfigCommand", strings.Fields("--describe --bootstrap-server "+b.Address+" "+types)...)
		for line := range strings.Lines(output) {
			if strings.Contains(line, "configs for") {
				got = append(got, strings.TrimSpace(line))
			}
		}
		if strings.Join(got, "\n") != want {
			t.Errorf("kafka-configs.sh --describe %s: got %q, want %q", types, output, want)
		}
	}
}
