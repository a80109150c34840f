package quota

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/metric"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// enforcerWith returns an Enforcer with n quotas. entity is a format string that takes
// the index.
func enforcerWith(n int, entity string) *Enforcer {
	e := newKafka()
	var settings []Setting
	for i := range n {
		settings = append(settings, Setting{
			Entity: model.EntityOf(parts(fmt.Sprintf(entity, i))),
			Limits: model.Limits{kafka.ProducerByteRate: 1e15, kafka.ConsumerByteRate: 1e15},
		})
	}
	e.Apply(e.clock.Start, settings)
	return e
}

// BenchmarkLookup finds and charges a client's bucket among 100,000 entities, at
// different levels.
func BenchmarkLookup(b *testing.B) {
	const n = 100_000
	for name, entity := range map[string]string{"user": "user=user-%d", "pair": "user=user-%d, client-id=c", "client": "client-id=user-%d"} {
		b.Run(name, func(b *testing.B) {
			e := enforcerWith(n, entity)
			names := make([]string, n)
			for i := range names {
				names[i] = fmt.Sprintf("user-%d", i)
			}
			var buckets [model.Kinds]*bucket.Bucket
			b.ReportAllocs()
			i := 0
			for b.Loop() {
				i = (i + 31337) % n
				user, client := names[i], "c"
				if name == "client" {
					user, client = "u", names[i]
				}
				e.mu.RLock()
				e.findBuckets(user, client, &buckets)
				e.mu.RUnlock()
				buckets[model.Produce].Charge(1000, 0)
			}
		})
	}
}

// BenchmarkDescribe lists 10,000 entities.
func BenchmarkDescribe(b *testing.B) {
	e := enforcerWith(10_000, "user=user-%d, client-id=c")
	for b.Loop() {
		if all, err := e.Describe(model.Filter{}); err != nil || len(all) != 10_000 {
			b.Fatal(len(all), err)
		}
	}
}

// BenchmarkRestore loads 10,000 stored quotas.
func BenchmarkRestore(b *testing.B) {
	for b.Loop() {
		enforcerWith(10_000, "user=user-%d")
	}
}

// BenchmarkAlter changes a quota with 100,000 accounts and 1,000 muted connections.
func BenchmarkAlter(b *testing.B) {
	for _, entity := range []string{"user=u7", "user", "user=u7, client-id=3"} {
		b.Run(entity, func(b *testing.B) {
			e := enforcerWith(100_000, "user=user-%d")
			now := time.Now()
			for _, at := range []string{"user", "user, client-id"} {
				e.Alter(context.Background(), now, []Alteration{{parts(at), []model.Op{set(kafka.ProducerByteRate, 10)}}}, false)
			}
			for i := range 1000 {
				c := e.Client(fmt.Sprint("u", i%100), fmt.Sprint(i))
				c.Mute(c.Charge(model.Produce, 10_000, now))
			}
			v := 10.0
			for b.Loop() {
				v++
				e.Alter(context.Background(), now, []Alteration{{parts(entity), []model.Op{set(kafka.ProducerByteRate, v)}}}, false)
			}
		})
	}
}

// BenchmarkAlterAmongClients changes an unconnected user among 100,000 client IDs, 1,000
// of them muted. A user quota could affect any of them.
func BenchmarkAlterAmongClients(b *testing.B) {
	e := newKafka()
	now := time.Now()
	alter := func(entity string, v float64) {
		e.Alter(context.Background(), now, []Alteration{{parts(entity), []model.Op{set(kafka.ProducerByteRate, v)}}}, false)
	}
	alter("client-id", 10)
	for i := range 100_000 {
		c := e.Client("u", fmt.Sprint(i))
		if t := c.Charge(model.Produce, 1+i%100/99*1000, now); t.Muted() {
			c.Mute(t)
		}
	}
	v := 10.0
	for b.Loop() {
		v++
		alter("user=nobody", v)
	}
}

// BenchmarkScrape gathers metrics with and without more entities than series.
func BenchmarkScrape(b *testing.B) {
	for _, n := range []int{500, 100_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			e, reg := newKafkaWithMetrics(DefaultOptions())
			var settings []Setting
			for i := range n {
				settings = append(settings, Setting{Entity: kafka.UserEntity(fmt.Sprint("user-", i)),
					Limits: model.Limits{kafka.ProducerByteRate: 1000, kafka.ConsumerByteRate: 1000, kafka.RequestPercentage: 1}})
			}
			e.Apply(e.clock.Start, settings)
			for b.Loop() {
				if _, err := reg.Gather(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
	for _, limit := range [][2]string{{"quota", "quotas: [{user: u, produce: 1}]"}, {"pool", "pools: [{name: p, users: [u], produce: 1}]"}} {
		b.Run("throttled by a "+limit[0], func(b *testing.B) { scrapeThrottled(b, limit[1]) })
	}
}

// scrapeThrottled gathers the series of 500 muted clients as the broker does.
func scrapeThrottled(b *testing.B, policy string) {
	reg := metric.NewRegistry()
	e := New(model.Kafka(model.DefaultWindows()), DefaultOptions(), zap.NewNop(), reg)
	setPolicy(b, e, policy)
	for i := range 500 {
		c := e.Client("u", fmt.Sprint("client-", i))
		if c.Mute(c.Charge(model.Produce, 1<<20, time.Now())) == nil {
			b.Fatalf("client %d is not throttled", i)
		}
	}
	for b.Loop() {
		if _, err := reg.Gather(); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkAccount reports the memory of an entity with two quotas.
func BenchmarkAccount(b *testing.B) {
	const n = 100_000
	var before, after runtime.MemStats
	base := map[string]model.Limits{}
	for i := range n {
		base[fmt.Sprintf("user-%d", i)] = model.Limits{kafka.ProducerByteRate: 1e9, kafka.ConsumerByteRate: 1e9}
	}
	var kept *Enforcer
	for b.Loop() {
		kept = New(model.Kafka(model.DefaultWindows()), DefaultOptions(), zap.NewNop(), nil)
		kept.SetCredentials(base, nil)
		runtime.GC()
		runtime.ReadMemStats(&before)
		kept.mu.Lock()
		kept.accounts = newAccounts()
		kept.mu.Unlock()
		runtime.GC()
		runtime.ReadMemStats(&after)
	}
	b.ReportMetric(float64(before.HeapAlloc-after.HeapAlloc)/n, "B/entity")
}
