//go:build e2e && linux

package proxy

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

func TestMistakesInTheProxyAreNamed(t *testing.T) {
	if !enter(t) {
		return
	}
	binary := harness.Binary(t)
	runBroker := func(t *testing.T) *harness.Broker {
		b := harness.NewBroker(binary, t.TempDir(), "--advertised-listeners=PLAINTEXT://"+advertised(1))
		place(b, 1)
		b.Run(t)
		return b
	}

	for _, option := range []string{"send-proxy", "send-proxy-v2"} {
		t.Run(option, func(t *testing.T) {
			b := runBroker(t)
			runHAProxy(t, replace(t, printedConfig(t), b.Address, b.Address+" "+option))
			if _, err := harness.Leaders(advertised(1)); err == nil {
				t.Error("the broker served a request after a PROXY header")
			}
			harness.Must(t, b.WaitForOutput("PROXY protocol header"))
		})
	}

	t.Run("short idle timeout", func(t *testing.T) {
		b := runBroker(t)
		runHAProxy(t, replace(t, printedConfig(t), " 1h", " 1s"))
		harness.CreateTopic(t, []string{advertised(1)}, "orders", 1, nil)
		harness.Run(t, harness.CommandLine(binary, advertised(1), "quota set --user ANONYMOUS produce=400KiB"))
		for range 2 {
			producer, err := kgo.NewClient(kgo.SeedBrokers(advertised(1)), kgo.RequiredAcks(kgo.NoAck()),
				kgo.DisableIdempotentWrite(), kgo.ProducerBatchCompression(kgo.NoCompression()))
			harness.Must(t, err)
			defer producer.Close()
			for range 200 {
				producer.Produce(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 50_000)}, nil)
			}
		}
		harness.Must(t, b.WaitForOutput("a throttled connection ended inside an acks=0 request"))
	})

	t.Run("unreachable advertised address", func(t *testing.T) {
		b := runBroker(t)
		haproxy := runHAProxy(t, printedConfig(t))
		harness.CreateTopic(t, []string{advertised(1)}, "orders", 1, nil)
		haproxy.Kill()
		out, err := harness.CommandLine(binary, b.Address, "topic describe orders").CombinedOutput()
		if got := string(out); err == nil || !strings.Contains(got, advertised(1)) || !strings.Contains(got, "advertised.listeners") {
			t.Errorf("got %v, %q; want an error with the advertised address and its setting", err, got)
		}
	})
}
