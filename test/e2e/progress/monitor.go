//go:build e2e

package progress

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// lagMonitor sends the requests of a lag exporter, as the same user as the consumers.
type lagMonitor struct {
	t        *testing.T
	admin    *kadm.Client
	name     string // of the topic and its group
	polledAt time.Time
}

func newLagMonitor(t *testing.T, b *harness.Broker, name string) *lagMonitor {
	m := &lagMonitor{t: t, name: name}
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Address), kgo.ClientID("lag-monitor"), kgo.WithHooks(m))
	harness.Must(t, err)
	t.Cleanup(client.Close)
	m.admin = kadm.NewClient(client)
	return m
}

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (m *lagMonitor) OnBrokerThrottle(_ kgo.BrokerMetadata, wait time.Duration, _ bool) {
	m.t.Errorf("the lag monitor was throttled for %v", wait)
}

// poll reads the lag, and the first and the largest timestamps, at most once per second.
func (m *lagMonitor) poll() {
	if time.Since(m.polledAt) < time.Second {
		return
	}
	m.polledAt = time.Now()
	ctx := m.t.Context()
	_, err := m.admin.Lag(ctx, m.name)
	harness.Must(m.t, err)
	first, err := m.admin.ListOffsetsAfterMilli(ctx, 0, m.name)
	harness.Must(m.t, err)
	largest, err := m.admin.ListMaxTimestampOffsets(ctx, m.name)
	harness.Must(m.t, err)
	for p := range int32(partitions) {
		from, to := first[m.name][p], largest[m.name][p]
		if from.Offset != 0 || from.Timestamp <= 0 || to.Timestamp < from.Timestamp {
			m.t.Fatalf("partition %d: got the first record %+v and the newest %+v", p, from, to)
		}
	}
}
