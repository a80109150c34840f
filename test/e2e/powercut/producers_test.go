//go:build e2e && linux

package powercut

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"kaasd/test/e2e/numbered"
	"kaasd/test/harness"
)

const producerRate = 1000 // records per second

// checkProducer checks a function that writes to the topic "events" for loadSeconds.
func (n *clientNode) checkProducer(produce func() (sent int)) {
	next := n.watch("events")
	sent := produce()
	checkArrivals(n.t, next(sent))
	if stored := n.countRecords("events"); stored != int64(sent) {
		n.t.Errorf("got %d stored records, want %d", stored, sent)
	}
}

func TestDefaultProducersKeepUp(t *testing.T) {
	for _, library := range []string{"java", "librdkafka", "franz-go", "sarama", "kafka-go"} {
		atEachFlush(t, library, func(n *clientNode) {
			n.checkProducer(func() int {
				o := numbered.Options{Library: library, Servers: []string{n.Address}, Topic: "events"}
				o.Partitions, o.Rate = clientPartitions, producerRate
				c := numbered.Start(n.t, o)
				harness.Must(n.t, c.WaitForOutput("acked "))
				time.Sleep(loadSeconds * time.Second)
				numbered.Fleet{c}.StopProducing(n.t)
				return c.Report(n.t).Sent
			})
		})
	}
	atEachFlush(t, "librdkafka at 2 MB per second", func(n *clientNode) {
		n.checkProducer(func() int {
			harness.Run(n.t, python("testdata/produce.py", n.Address, "", fmt.Sprint(loadSeconds), "steady", "all"))
			return 400 * loadSeconds
		})
	})
}

// With acks=0, each program closes its connection while its last requests are unread.
func TestProducersWithFewerAcksKeepUp(t *testing.T) {
	compiled := func(name string) func() *exec.Cmd {
		return func() *exec.Cmd { return harness.Command(harness.Cache("clients", "go", name)) }
	}
	java := harness.Cache("clients", "java-"+harness.KafkaVersion) + ":" + harness.Cache("kafka-clients-"+harness.KafkaVersion, "*")
	for library, program := range map[string]func() *exec.Cmd{
		"java":       func() *exec.Cmd { return harness.Java(java, "Client") },
		"librdkafka": func() *exec.Cmd { return python(filepath.Join(harness.Root(), "scripts/clients/python/confluent.py")) },
		"franz-go":   compiled("franz"),
		"sarama":     compiled("sarama"),
		"kafka-go":   compiled("kafkago"),
	} {
		for _, acks := range []string{"0", "1"} {
			if library == "kafka-go" && acks == "1" {
				continue // this program closes a batch every 5 ms, and kafka-go sends one for each flush
			}
			atEachFlush(t, library+" acks="+acks, func(n *clientNode) {
				n.checkProducer(func() int {
					const records = producerRate * loadSeconds
					cmd := program()
					cmd.Args = append(cmd.Args, "produce", "--bootstrap-server", n.Address, "--topic", "events", "--acks", acks,
						"--partition-count", fmt.Sprint(clientPartitions), "--rate", fmt.Sprint(producerRate), "--records", fmt.Sprint(records))
					harness.Run(n.t, cmd)
					return records
				})
			})
		}
	}
}
