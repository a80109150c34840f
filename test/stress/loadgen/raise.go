package main

import (
	"fmt"
	"slices"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"

	"golang.org/x/sync/errgroup"
)

const (
	// minMute is the mute time that must remain when the limit is raised, so that no
	// mute expires on its own.
	minMute   = 5 * time.Second
	debtBytes = 1_000_000 // size of the request that puts a shared bucket in debt
)

// raiseReport is the JSON result of raise mode.
type raiseReport struct {
	Connections int     `json:"connections"`
	AlterMs     float64 `json:"alter_ms"` // AlterClientQuotas latency
	// Time from the AlterClientQuotas response to each pending Produce response.
	MedianMs float64 `json:"median_ms"`
	P99Ms    float64 `json:"p99_ms"`
	MaxMs    float64 `json:"max_ms"`
}

// runRaise gets every connection muted with a request pending, raises or removes the
// quota, and measures when the pending requests complete.
func runRaise(o options) (any, error) {
	if err := prepare(o); err != nil {
		return nil, err
	}
	admin, err := o.dial(o.admin)
	if err != nil {
		return nil, err
	}
	defer admin.Close()
	workers, err := o.connect()
	defer func() {
		for _, s := range workers {
			s.Close()
		}
	}()
	if err != nil {
		return nil, err
	}
	if err := o.mute(workers); err != nil {
		return nil, err
	}
	resumed := make([]time.Time, len(workers))
	var all errgroup.Group
	for i, s := range workers {
		all.Go(func() (err error) {
			s.SetDeadline(time.Now().Add(minMute - time.Second))
			_, err = s.ReceiveFrame()
			resumed[i] = time.Now()
			return err
		})
	}
	time.Sleep(time.Second) // let the requests arrive and the machine become idle
	start := time.Now()
	if err := admin.alter(o.entity, o.limit); err != nil {
		return nil, err
	}
	applied := time.Now()
	if err := all.Wait(); err != nil {
		return nil, fmt.Errorf("connection did not resume after the quota change: %w", err)
	}
	f := summarizeRaise(resumed, applied)
	f.AlterMs = ms(applied.Sub(start))
	if f.MaxMs > ms(o.within) {
		return f, fmt.Errorf("slowest connection resumed %.1f ms after the quota change", f.MaxMs)
	}
	return f, nil
}

func summarizeRaise(resumed []time.Time, applied time.Time) raiseReport {
	slices.SortFunc(resumed, time.Time.Compare)
	at := func(share float64) float64 { return ms(resumed[int(share*float64(len(resumed)-1))].Sub(applied)) }
	return raiseReport{Connections: len(resumed), MedianMs: at(0.5), P99Ms: at(0.99), MaxMs: at(1)}
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// mute incurs a long throttle on each connection and leaves one more request pending.
// Every connection first sends a small request, because the broker does not read a new
// connection's request while its bucket is in debt. In a shared bucket the first
// connection incurs most of the debt.
func (o options) mute(workers []worker) error {
	for _, s := range workers {
		if _, err := o.charge(s, minBytes); err != nil {
			return err
		}
	}
	for i, s := range workers {
		size := o.bytes
		if i == 0 && !o.buckets[0].clients[0].hasWildcard() {
			size = debtBytes
		}
		throttle, err := o.charge(s, size)
		if err != nil {
			return err
		}
		if throttle < 2*minMute {
			return fmt.Errorf("throttle of %v is too short to measure (lower the initial quota)", throttle)
		}
		w, err := o.produce(s.client, s.partition, minBytes)
		if err == nil {
			err = s.send(w.frame)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// charge sends one Produce request and returns its throttle.
func (o options) charge(s worker, size int) (time.Duration, error) {
	w, err := o.produce(s.client, s.partition, size)
	if err != nil {
		return 0, err
	}
	s.SetDeadline(time.Now().Add(minMute))
	if err := s.send(w.frame); err != nil {
		return 0, err
	}
	payload, err := s.ReceiveFrame()
	if err != nil {
		return 0, err
	}
	_, throttle, err := w.charge(payload)
	return throttle, err
}

// alter sets the produce quota of an entity, or removes it with a limit of 0.
func (p *conn) alter(entity []message.AlterClientQuotasEntity, limit float64) error {
	var got message.AlterClientQuotasResponse
	if err := p.call(kafka.KeyAlterClientQuotas, 1, &message.AlterClientQuotasRequest{Entries: []message.AlterClientQuotasEntry{{
		Entity: entity,
		Ops:    []message.AlterClientQuotasOp{{Key: "producer_byte_rate", Value: limit, Remove: limit == 0}},
	}}}, &got); err != nil {
		return err
	}
	if len(got.Entries) != 1 {
		return fmt.Errorf("alter: got %d results for one entity", len(got.Entries))
	}
	if code := got.Entries[0].ErrorCode; code != kafka.NoError {
		return fmt.Errorf("alter: %v", code)
	}
	return nil
}
