package group

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

func TestLossBetweenTwoScrapesStaysVisible(t *testing.T) {
	const metric = "kaasd_group_deleted_unread_records"
	for _, mode := range []string{"single node", "cluster", "transaction"} {
		synctest.Test(t, func(t *testing.T) {
			t.Log(mode)
			var logStart int64
			offsetsOf := func(kafka.TopicID, int32) (storage.Offsets, bool) {
				return storage.Offsets{Start: logStart, HighWatermark: 1000, End: 1000}, true
			}
			c := open(t, func(o *Options) {
				o.Metrics = NewMetrics(o.Tenants, 10, offsetsOf)
				if mode != "cluster" {
					o.LogOffsets = offsetsOf
				}
			})
			mustCommit(t, c, "g", offset(1, 0, 10))
			for range 2 {
				// Kafka Streams deletes what it has committed, which is no loss.
				mustCommit(t, c, "streams", offset(1, 0, logStart+100))
				logStart += 100
				if mode == "transaction" {
					mustCommitPending(t, c, testProducer, logStart+5)
					mustEndTxn(t, c, testProducer, math.MaxInt64, true)
				} else {
					mustCommit(t, c, "g", offset(1, 0, logStart+5))
				}
				time.Sleep(2 * time.Minute)
				mustCommit(t, c, "g", offset(1, 0, logStart+10))
				wantSeries(t, c, metric, values{"g,b": 90, "streams,b": 0})
				time.Sleep(time.Minute)
				wantSeries(t, c, metric, values{"g,b": 0, "streams,b": 0})
			}
		})
	}
}
