//go:build !nocluster

package cli

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/exit"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object/objecttest"
)

func TestReplayShowsAsWaitingForDownloads(t *testing.T) {
	t.Parallel()
	const partitions = 20 // more than are downloaded at once
	b := newSharedDir(t)
	c := brokertest.StartCluster(t, 1, initialized(t, b.dir))
	b.address = c.Broker(1).SASL
	ads := b.createTenant("ads", "")
	producer := ads.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	created, err := kadm.NewClient(producer.Client).CreateTopic(t.Context(), partitions, -1, nil, "ads.clicks")
	b.check(err)
	var records []*kgo.Record
	for i := range int32(partitions) {
		records = append(records, &kgo.Record{Topic: "ads.clicks", Partition: i})
	}
	b.check(producer.ProduceSync(t.Context(), records...).FirstErr())
	c.Stop(1)

	restarted := c.Start(1)
	ads.address = restarted.SASL
	topic := kafka.TopicID(created.ID).String()
	ctx, stop := context.WithCancel(t.Context())
	c.Links(1).Bucket.SetHook(func(call objecttest.Call) fault.Fault {
		if call.Method == objecttest.Get && strings.Contains(call.Name, topic) && strings.HasSuffix(call.Name, ".segment") {
			<-ctx.Done()
		}
		return fault.Fault{}
	})
	consumer := ads.connect(kgo.ConsumeTopics("ads.clicks"))
	var polling sync.WaitGroup
	defer polling.Wait()
	defer stop()
	polling.Go(func() { consumer.PollFetches(ctx) })

	awaitText(t, func() string { return ads.must("tenant describe") }, `waiting \d+% for the broker's downloads`)
	awaitText(t, func() string {
		code, stdout, stderr := runWithInput("", nil, "quota", "top", "--once", "--http", "http://"+restarted.HTTP)
		if code != exit.OK {
			t.Fatalf("quota top: exit %d: %s", code, stderr)
		}
		return stdout
	}, `ads .* \d+% downloads`)
}
