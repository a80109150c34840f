package segment

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"kaasd/internal/limit/turns"
	"kaasd/internal/storage"
	"kaasd/test/soak"
)

// sendLightly sends 200 requests of about 300 bytes per second on one connection, without waiting for
// the responses. It returns the time until each commit.
func (d *slowStore) sendLightly(writer turns.Tenant, logs []*Log, length time.Duration) []time.Duration {
	const period = 5 * time.Millisecond
	var flow turns.Flow
	var commits sync.WaitGroup
	defer commits.Wait()
	b := batch(1, 0, strings.Repeat("x", 200))
	delays := make([]time.Duration, length/period)
	start := time.Now()
	for i := range delays {
		sent := start.Add(period * time.Duration(i))
		time.Sleep(time.Until(sent))
		if time.Since(sent) > 10*time.Second {
			d.t.Errorf("request %d is %v late", i, time.Since(sent))
			break
		}
		turn, done := d.AdmitProduce(writer, &flow, len(b)+60)
		if turn != nil {
			<-turn
		}
		l := logs[i%len(logs)]
		a, err := l.AppendWith(b, noon, storage.AppendOptions{Writer: writer})
		must(d.t, err)
		if done != nil {
			done()
		}
		commits.Go(func() {
			must(d.t, l.Wait(d.t.Context(), a.NextOffset))
			delays[i] = time.Since(sent)
		})
	}
	return delays
}

func quantile(delays []time.Duration, q float64) time.Duration {
	return slices.Sorted(slices.Values(delays))[int(q*float64(len(delays)-1))]
}

// The backfill offers twice the disk. The long form is TestLightProducersBesideTheirBackfill
// in test/e2e/powercut.
func TestLightProducerKeepsUpBesideItsTeamsBackfill(t *testing.T) {
	soak.RacedInSoak(t)
	const rate = 20e6
	for name, tt := range map[string]struct {
		partitions        int32
		connections, size int
		flush             storage.Flush // of the light producer's topic
	}{
		"four producers":   {4, 4, 1e6, storage.FlushInterval},
		"one partition":    {1, 4, 1e6, storage.FlushInterval},
		"many connections": {4, 200, 1e6, storage.FlushInterval},
		"many small":       {32, 200, 16_000, storage.FlushInterval},
		"small requests":   {4, 8, 2000, storage.FlushInterval},
		"durable topic":    {4, 4, 1e6, storage.FlushAlways},
	} {
		t.Run(name, func(t *testing.T) {
			onSlowDisk(t, rate, 0, func(d *slowStore) {
				shop := d.produce(newTeam("shop"), d.topic("backfill", tt.partitions, storage.FlushInterval), tt.connections, tt.size, 2*rate)
				quiet := d.quiet("quiet", storage.FlushInterval)
				logs := d.topic("events", 12, tt.flush)
				time.Sleep(3 * time.Second)
				var delays []time.Duration
				var light sync.WaitGroup
				light.Go(func() { delays = d.sendLightly(shop.writer, logs, 10*time.Second) })
				unwritten := d.backlog.Stats().Unwritten
				d.watch(10*time.Second, shop, quiet)
				// A late sync empties the backlog, so the accepted bytes alone vary by a twentieth.
				written := shop.bytes.Load() + unwritten - d.backlog.Stats().Unwritten
				d.between("the backfill's part of the disk", float64(written)/10/rate, keptBusy, 1.01)
				light.Wait()
				d.between("the median delay in seconds", quantile(delays, 0.5).Seconds(), 0, 0.1)
				d.between("the longest delay in the last 5 s", slices.Max(delays[len(delays)/2:]).Seconds(), 0, 0.2)
				d.atMost("the busy team's oldest record", shop.age, 3*time.Second)
				d.atMost("the quiet team's oldest record", quiet.age, 2*time.Second)
				d.neverWaited(quiet)
			})
		})
	}
}

func TestConnectionsOfATeamGetEqualBytes(t *testing.T) {
	onSlowDisk(t, 20e6, 0, func(d *slowStore) {
		logs := d.topic("backfill", 4, storage.FlushInterval)
		large := d.produce(newTeam("shop"), logs, 4, 1e6, 200e6)
		small := d.produce(newTeam("shop"), logs, 4, 20_000, 200e6)
		time.Sleep(5 * time.Second) // the store measures the disk
		d.watch(10*time.Second, large, small)
		// Turns by request would give them 0.02. They get 0.39 to 0.45, depending on the order of goroutines.
		d.between("the part of the small requests", float64(small.bytes.Load())/float64(small.bytes.Load()+large.bytes.Load()), 0.33, 0.6)
		d.atMost("the oldest record", large.age, 3*time.Second)
	})
}
