//go:build e2e

package e2e

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

func (b *groupBroker) commitInput(group string, offset int64) {
	b.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "input", At: offset, LeaderEpoch: -1, Metadata: "note"})
	harness.Eventually(b.t, func() error { return b.admin.CommitAllOffsets(b.t.Context(), group, offsets) })
}

func TestKafkaFormattersReadOffsetsTopic(t *testing.T) {
	harness.SkipInNamespace(t, "members do not see __consumer_offsets")
	b := runGroupBroker(t)
	b.commitInput("early", 41)
	format := func(formatter, protocol string) *harness.Process {
		p, err := harness.Start(harness.Tool("consumer.ConsoleConsumer", "--bootstrap-server", b.Address, "--topic", "__consumer_offsets",
			"--from-beginning", "--formatter", "org.apache.kafka.tools.consumer."+formatter, "--group", formatter,
			"--consumer-property", "group.protocol="+protocol, "--consumer-property", "auto.commit.interval.ms=500"))
		b.must(err)
		t.Cleanup(p.Kill)
		return p
	}
	offsets := format("OffsetsMessageFormatter", "consumer")
	b.must(offsets.WaitForOutput(`{"group":"early","topic":"input","partition":0}},"value":{"version":3,"data":{"offset":41,"leaderEpoch":-1,"metadata":"note"`))
	b.commitInput("late", 42)
	b.must(offsets.WaitForOutput(`{"group":"late","topic":"input","partition":0}},"value":{"version":3,"data":{"offset":42,`))
	_, err := b.admin.DeleteGroup(t.Context(), "early")
	b.must(err)
	b.must(offsets.WaitForOutput(`{"group":"early","topic":"input","partition":0}},"value":null}`))
	b.must(offsets.WaitForOutput(`{"group":"OffsetsMessageFormatter","topic":"__consumer_offsets"`))
	offsets.Kill()

	groups := format("GroupMetadataMessageFormatter", "classic")
	b.must(groups.WaitForOutput(`{"group":"GroupMetadataMessageFormatter"}},"value":{"version":3,"data":{"protocolType":"consumer","generation":1,"protocol":"range"`))
	b.must(groups.WaitForOutput(`"groupInstanceId":null,"clientId":"console-consumer","clientHost":"/127.0.0.1","rebalanceTimeout":300000,"sessionTimeout":45000`))
}

// lagMonitor starts prometheus-kafka-consumer-group-exporter, which has no option to listen
// only on loopback.
const lagMonitor = `
import functools, prometheus_kafka_consumer_group_exporter as exporter
exporter.start_http_server = functools.partial(exporter.start_http_server, addr="127.0.0.1")
exporter.main()`

// The monitor asks for log end offsets with ListOffsets v0, which Kafka 4 and kaasd lack.
// The test therefore checks the committed offsets that it exports, not the lag.
func TestLagMonitorReadsOffsetsTopic(t *testing.T) {
	soak.Only(t)
	harness.SkipInNamespace(t, "members do not see __consumer_offsets")
	for name, brokers := range map[string]string{"single node": "", "cluster": "3"} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("CLUSTER", brokers)
			b := runGroupBroker(t)
			const groups = 6
			for i := range int64(groups) {
				b.commitInput(fmt.Sprint("g", i), i)
			}
			b.KillAndRestart(t)

			address := harness.FreeAddress()
			_, port, _ := net.SplitHostPort(address)
			cmd := harness.Command(harness.Cache("old-clients", "bin", "python"), "-c", lagMonitor, "-b", b.Address, "-p", port, "--from-start",
				"--high-water-interval=3600", "--low-water-interval=3600")
			monitor, err := harness.Start(cmd)
			b.must(err)
			t.Cleanup(monitor.Kill)
			await := func(group string, offset int, present bool) {
				t.Helper()
				line := fmt.Sprintf(`kafka_consumer_group_offset{group=%q,partition="0",topic="input"} %d.0`, group, offset)
				harness.Eventually(t, func() error {
					resp, err := http.Get("http://" + address + "/metrics")
					if err != nil {
						return fmt.Errorf("%w\n%s", err, monitor.Tail())
					}
					defer resp.Body.Close()
					body, err := io.ReadAll(resp.Body)
					if err == nil && strings.Contains(string(body), line) != present {
						err = fmt.Errorf("%s: want present=%v in\n%s\n%s", line, present, body, monitor.Tail())
					}
					return err
				})
			}
			for i := range groups {
				await(fmt.Sprint("g", i), i, true)
			}
			b.commitInput("g0", 9)
			await("g0", 9, true)
			_, err = b.admin.DeleteGroup(t.Context(), "g1")
			b.must(err)
			await("g1", 1, false)

			b.KillAndRestart(t)
			b.commitInput("g2", 7)
			await("g2", 7, true)
		})
	}
}
