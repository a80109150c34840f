//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// kafka-go's group leader asks for the partitions once, and does not retry an unknown topic.
func TestKafkaGoReaderStartsBeforeItsTopic(t *testing.T) {
	b := harness.RunBroker(t, "--group-initial-rebalance-delay-ms=0")
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Address), kgo.AllowAutoTopicCreation())
	harness.Must(t, err)
	defer client.Close()
	admin := kadm.NewClient(client)
	for _, tt := range []struct {
		topic          string
		watch, deleted bool
	}{{topic: "default"}, {topic: "watching", watch: true}, {topic: "deleted", deleted: true}} {
		t.Run(tt.topic, func(t *testing.T) {
			if tt.deleted {
				harness.CreateTopic(t, []string{b.Address}, tt.topic, 1, nil)
				_, err := admin.DeleteTopic(t.Context(), tt.topic)
				harness.Must(t, err)
			}
			reader, err := harness.Start(harness.Command(harness.Cache("clients", "go", "kafkagoreader"),
				"-bootstrap-server", b.Address, "-topic", tt.topic, fmt.Sprint("-watch=", tt.watch)))
			harness.Must(t, err)
			defer reader.Kill()
			harness.Must(t, reader.WaitUntil(func() bool {
				groups, _ := admin.DescribeGroups(t.Context(), tt.topic)
				return groups[tt.topic].State == "Stable"
			}))
			harness.Must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: tt.topic, Value: []byte("hello")}).FirstErr())
			harness.Must(t, reader.Wait())
			if got := strings.TrimSpace(reader.Output()); got != "hello" {
				t.Errorf("got %q, want hello", got)
			}
		})
	}
}
