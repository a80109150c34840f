package integration

import (
	"fmt"
	"testing"
	"time"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// A client that reconnects for every request stays within its quota, even with acks=0.
func TestReconnectingDoesNotBypassQuota(t *testing.T) {
	t.Parallel()
	const limit, size = 500_000, 50_000
	for _, acks := range []int16{1, 0} {
		t.Run(fmt.Sprint("acks=", acks), func(t *testing.T) {
			t.Parallel()
			b := brokertest.Start(t)
			admin := dial(t, b.Plain)
			admin.newTopic("t")
			admin.alter(anonymous, set(kafka.ProducerByteRate, limit))
			startTime := time.Now()
			for time.Since(startTime) < 3*time.Second {
				p := dial(t, b.Plain)
				p.send(8, &message.ProduceRequest{Acks: acks, TopicData: []message.ProduceTopic{{Name: "t", PartitionData: []message.ProducePartition{
					{Records: codec.Records{Bytes: batch(size)}},
				}}}})
				if acks != 0 {
					p.read(&message.ProduceResponse{})
				} else {
					p.expectNoResponse()
				}
				p.Close()
				time.Sleep(5 * ms) // saves CPU and still offers 20 times the quota
			}
			took := time.Since(startTime).Seconds()
			// Allow the burst, the refill, and 25 requests admitted in debt or in flight.
			most := limit*(1+took) + 25*size
			if got := float64(endOffset(dial(t, b.Plain), "t")) * size; got > most {
				t.Errorf("acks=%d: %.0f bytes in %.1f s, want at most %.0f", acks, got, took, most)
			}
		})
	}
}
