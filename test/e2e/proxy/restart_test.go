//go:build e2e && linux

package proxy

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"kaasd/test/e2e/numbered"
	"kaasd/test/harness"
)

// The first broker returns at once, and the others after the bootstrap address has dropped them.
func TestRollingRestartBehindThePrintedConfig(t *testing.T) {
	if !enter(t) {
		return
	}
	c := runCluster(t)
	runHAProxy(t, printedConfig(t))
	withoutFailedSends(t, func() {
		for i, n := range c.Nodes {
			harness.Must(t, n.Stop())
			time.Sleep(time.Duration(i) * 10 * time.Second)
			harness.Must(t, n.Start())
			time.Sleep(10 * time.Second) // as the guide advises for kafka-go
		}
	})
}

// Each broker stays away until HAProxy has marked its own address as down.
func TestRollingRestartBehindHealthChecks(t *testing.T) {
	if !enter(t) {
		return
	}
	c := runCluster(t)
	checks := harness.CodeBlock(t, guide, "haproxy", "rise 3")
	haproxy := runHAProxy(t, replace(t, printedConfig(t), "defaults\n", "defaults\n"+checks))
	delay := writeFile(t, "kaasd.yaml", harness.CodeBlock(t, guide, "yaml", "cluster.join.delay"))
	withoutFailedSends(t, func() {
		for _, n := range c.Nodes {
			harness.Must(t, n.Stop())
			harness.Must(t, haproxy.WaitForOutput(fmt.Sprintf("Server broker%d/broker%[1]d is DOWN", n.ID)))
			n.Flags = append(n.Flags, "--config", delay)
			started := make(chan error, 1)
			go func() { started <- n.Start() }()
			wantWaiting(t, n)
			harness.Must(t, <-started)
			harness.Must(t, n.WaitForOutput("waiting for cluster.join.delay"))
			time.Sleep(10 * time.Second) // as the guide advises for kafka-go
		}
	})
}

func runCluster(t *testing.T) *harness.Cluster {
	c := harness.NewCluster(t, harness.RunEtcd(t, 1), harness.RunMinIO(t))
	for id := int32(1); id <= 3; id++ {
		place(c.AddNode("--advertised-listeners=PLAINTEXT://"+advertised(id)).Broker, id)
	}
	harness.Must(t, c.Start())
	return c
}

// withoutFailedSends calls restart while five libraries with default settings produce and consume through
// the proxy. It then checks that none got an error, and that their records were stored and read.
func withoutFailedSends(t *testing.T, restart func()) {
	const partitions = 6
	servers := []string{bootstrap}
	libraries := []string{"java", "librdkafka", "franz-go", "sarama", "kafka-go"}
	options := numbered.Options{Servers: servers, Partitions: partitions, Rate: 6}
	fleet := numbered.StartFleet(t, libraries, options, func(topic string) {
		harness.CreateTopic(t, servers, topic, partitions, nil)
	})
	start := time.Now()
	restart()
	fleet.AwaitProgress(t)
	fleet.StopProducing(t)
	for _, c := range fleet {
		t.Run(c.Library, func(t *testing.T) {
			report := c.Verify(t, numbered.Stored(t, servers, c.Topic))
			if report.Exhausted > 0 {
				t.Errorf("%d sends ran out of attempts, want none", report.Exhausted)
			}
			t.Logf("%d records sent; the longest acknowledgement took %v", report.Sent, report.Longest(start))
		})
	}
}

// wantWaiting checks that a starting broker names other leaders in Metadata, and is alive but not ready.
func wantWaiting(t *testing.T, n *harness.Node) {
	harness.Eventually(t, func() error {
		leaders, err := harness.Leaders(n.Address)
		if err != nil || len(leaders["java"]) == 0 {
			return fmt.Errorf("broker %d lists no partitions: %v", n.ID, err)
		}
		for _, leader := range leaders["java"] {
			if leader.ID == n.ID || leader.ID < 0 {
				return fmt.Errorf("broker %d names the leaders %v, want only other brokers", n.ID, leaders["java"])
			}
		}
		return nil
	})
	for path, want := range map[string]string{"/livez": "ok\n", "/readyz": "waits for cluster.join.delay=35s"} {
		resp, err := http.Get("http://" + n.HTTP + path)
		harness.Must(t, err)
		got, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		harness.Must(t, err)
		if !strings.Contains(string(got), want) {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}
