//go:build e2e

package e2e

import (
	"fmt"
	"testing"

	"kaasd/test/soak"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Every broker restarts in turn, so the members lose their coordinator and each of their
// leaders while the other brokers keep serving them.
func TestShareGroupThroughRollingRestart(t *testing.T) {
	soak.Only(t)
	t.Setenv("CLUSTER", "3")
	b := runShareBroker(t)
	b.startProcess(b.tool("consumer.ConsoleShareConsumer --topic input --group g"))
	b.startShareLibrdkafka("accept")
	b.readInBackground(b.connect(kgo.ShareGroup("g"), kgo.ConsumeTopics("input")))
	b.wantEachReading(b.readers, "joined")
	var inFlight []string
	for i, broker := range b.All() {
		inFlight = append(inFlight, b.produce(fmt.Sprint("in-flight", i))...)
		b.must(broker.Stop())
		b.must(broker.Start())
		b.wantEachReading(b.readers, fmt.Sprint("restarted", i))
	}
	for _, value := range inFlight {
		b.must(b.WaitUntil(func() bool { return b.wasRead(value) }))
	}
	b.wantWorking("share", 3)
}
