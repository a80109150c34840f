package link

import (
	"io"
	"testing"
	"testing/synctest"
	"time"
)

type arrivals []time.Time

func (a *arrivals) Write(p []byte) (int, error) {
	*a = append(*a, time.Now())
	return len(p), nil
}

// At 12 Mbit/s, a packet takes 1 ms.
func TestDelayRateLossAndOutage(t *testing.T) {
	for name, tt := range map[string]struct {
		loss             float64
		interval, outage time.Duration
		least, most      int
	}{
		"below the rate":   {interval: 2 * time.Millisecond, least: 1000, most: 1000},
		"beyond the queue": {least: 101, most: 101},
		"loss":             {interval: 2 * time.Millisecond, loss: 0.5, least: 380, most: 620},
		"outage":           {interval: 2 * time.Millisecond, outage: 599 * time.Millisecond, least: 700, most: 700},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := &Link{RoundTrip: 80 * time.Millisecond, Mbit: 12, Loss: tt.loss}
			go l.Outage(tt.outage)
			synctest.Wait()
			from, sender := io.Pipe()
			go func() {
				defer sender.Close()
				for range 1000 {
					sender.Write(make([]byte, 1500))
					time.Sleep(tt.interval)
				}
			}()
			start := time.Now()
			var got arrivals
			l.carry(from, &got)
			if len(got) < tt.least || len(got) > tt.most {
				t.Fatalf("%s: %d of 1,000 packets arrived, want %d to %d", name, len(got), tt.least, tt.most)
			}
			if took := got[0].Sub(start); tt.loss == 0 && tt.outage == 0 && took != 40*time.Millisecond {
				t.Errorf("%s: the first packet took %v, want the tick nearest to 41ms", name, took)
			}
		})
	}
}

type departures chan time.Time

func (d departures) Write(p []byte) (int, error) {
	d <- time.Now()
	return len(p), nil
}

// At 120 kbit/s, a packet takes 100 ms.
func TestSeparateConnectionsShareNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, sender := io.Pipe()
		go func() {
			defer sender.Close()
			for i := range 100 {
				data := make([]byte, 1500)
				data[portsAt] = byte(i % 2)
				sender.Write(data)
			}
		}()
		start := time.Now()
		got := make(departures, 100)
		(&Link{Mbit: 0.12, Separate: true}).carry(from, got)
		if took := time.Since(start); len(got) != 2*17 || took != 1700*time.Millisecond {
			t.Errorf("%d packets arrived in %v, want 17 of each connection in 1.7s", len(got), took)
		}
	})
}
