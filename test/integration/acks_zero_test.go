package integration

import (
	"fmt"
	"net"
	"testing"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
)

const unacknowledgedBatches = 20

// produceAndExit sends batches with acks=0 and a Metadata request among them, and closes
// the connection once the broker has muted it.
func produceAndExit(t *testing.T, b *brokertest.Broker, reset bool) {
	dial(t, b.Plain).newTopic("logs.a")
	p := dial(t, b.Plain)
	for i := range unacknowledgedBatches {
		p.send(9, produceRequest("logs.a", 0, batch(1500)))
		if i == unacknowledgedBatches/2 {
			p.send(9, &message.MetadataRequest{})
		}
	}
	awaitMuted(t, b, "produce", 1)
	if reset {
		noErrors(t, p.Conn.(*net.TCPConn).SetLinger(0))
	}
	noErrors(t, p.Close())
}

func TestThrottledProducerWithoutAcksLosesNothingWhenItExits(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		policy string
		reset  bool
	}{
		"quota":        {policy: "quotas: [{user: ANONYMOUS, produce: %s}]"},
		"pool":         {policy: "pools: [{name: p, users: [ANONYMOUS], produce: %s}]"},
		"topic, reset": {policy: "topics: [{name: logs.*, produce: %s}]", reset: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, replace := startWithPolicy(t, fmt.Sprintf(tt.policy, "10B")) // muted until it has exited
			produceAndExit(t, b, tt.reset)
			replace(fmt.Sprintf(tt.policy, "10kB")) // most batches still wait for the quota
			reader := dial(t, b.Plain)
			eventually(t, "all records are stored", func() bool { return endOffset(reader, "logs.a") == unacknowledgedBatches })
		})
	}
}

func TestShutdownStoresThrottledRecordsWithoutAcks(t *testing.T) {
	t.Parallel()
	dataDir := withTempDataDir(t)
	b := brokertest.Start(t, dataDir)
	dial(t, b.Plain).alter("ANONYMOUS", set("producer_byte_rate", 1))
	produceAndExit(t, b, false)
	b.Stop()
	if got := endOffset(dial(t, brokertest.Start(t, dataDir).Plain), "logs.a"); got != unacknowledgedBatches {
		t.Errorf("got %d records, want %d", got, unacknowledgedBatches)
	}
}
