package quota

import (
	"fmt"
	"testing"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// BenchmarkReportRound is the work of one interval on a broker that coordinates its own
// budgets, without the network.
func BenchmarkReportRound(b *testing.B) {
	for _, size := range []struct{ users, active int }{{1000, 1000}, {100_000, 1000}} {
		b.Run(fmt.Sprintf("users=%d/active=%d", size.users, size.active), func(b *testing.B) {
			e, base := newKafka(), map[string]model.Limits{}
			for i := range size.users {
				base[fmt.Sprint(i)] = model.Limits{kafka.ProducerByteRate: 1, kafka.ConsumerByteRate: 1}
			}
			e.SetCredentials(base, nil)
			for i := range size.active {
				e.Client(fmt.Sprint(i), "").Charge(model.Produce, 1e6, time.Now()) // the debt keeps it active
			}
			r := NewReporter(e, &simulatedBroker{cluster: &simulatedCluster{}}, 1<<30, nil)
			for b.Loop() {
				r.expire()
				batch := r.collect()[0]
				batch.shares = r.Receive(0, batch.reports)
				r.apply(batch)
			}
		})
	}
}
