package main

import (
	"errors"
	"fmt"
	"net"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"

	"golang.org/x/sync/errgroup"
)

// connectReport is the JSON result of connect mode.
type connectReport struct {
	Accepted   int     `json:"passed"`
	Rejected   int     `json:"refused"`
	MinAllowed float64 `json:"least"`  // connections the limit allows from the first response to the last attempt
	MaxAllowed float64 `json:"most"`   // connections the limit allows from the first attempt to the last response
	Served     float64 `json:"served"` // seconds from the first attempt to the last response
	HeldMin    float64 `json:"held_min"`
	HeldMax    float64 `json:"held_max"` // seconds until a rejected connection was closed
}

// attempt records whether a connection got a response or was closed, and after how long.
type attempt struct {
	at       time.Time
	accepted bool
	held     time.Duration
}

// runConnect opens connections at a constant rate and counts those that get a response.
// The broker must close the others.
func runConnect(o options) (any, error) {
	attempts := make([]attempt, o.connections)
	var all errgroup.Group
	start := time.Now()
	for i := range attempts {
		time.Sleep(time.Until(start.Add(o.duration * time.Duration(i) / time.Duration(o.connections))))
		attempts[i].at = time.Now()
		p, err := o.dial(o.buckets[0].clients[0])
		if err != nil {
			return nil, err
		}
		defer p.Close()
		all.Go(func() error { return attempts[i].probe(p, o.within) })
	}
	if err := all.Wait(); err != nil {
		return nil, err
	}
	d := summarizeAttempts(attempts, o.limit, o.burst)
	return d, d.check(o.limit)
}

// probe sends ApiVersions, which needs no authentication.
func (a *attempt) probe(p *conn, within time.Duration) error {
	p.SetDeadline(a.at.Add(within))
	err := p.call(kafka.KeyApiVersions, 0, &message.ApiVersionsRequest{}, &message.ApiVersionsResponse{})
	a.accepted, a.held = err == nil, time.Since(a.at)
	var late net.Error
	if errors.As(err, &late) && late.Timeout() {
		return fmt.Errorf("connection got no response and was not closed within %v", within)
	}
	return nil
}

// summarizeAttempts counts accepted connections and computes how many the limit allows.
// That is a range, because each accept happens at an unknown time between dial and
// response.
func summarizeAttempts(attempts []attempt, limit float64, burst time.Duration) connectReport {
	first, last := attempts[0], attempts[len(attempts)-1]
	var d connectReport
	var charged []entry // one token for each attempt before the first rejection
	for _, a := range attempts {
		if a.accepted && d.Rejected == 0 {
			sent := a.at.Sub(first.at)
			charged = append(charged, entry{sent: sent, at: sent + a.held, charged: 1})
		}
		if a.accepted {
			d.Accepted++
			d.Served = max(d.Served, a.at.Add(a.held).Sub(first.at).Seconds())
			continue
		}
		if held := a.held.Seconds(); d.Rejected == 0 {
			d.HeldMin, d.HeldMax = held, held
		} else {
			d.HeldMin, d.HeldMax = min(d.HeldMin, held), max(d.HeldMax, held)
		}
		d.Rejected++
	}
	refilling := first.held // when the bucket began to gain tokens, at the latest
	if len(charged) > 0 && limit > 0 {
		_, refilling = refillStart(charged, limit)
	}
	d.MinAllowed = min(limit*(burst+last.at.Sub(first.at)-refilling).Seconds(), float64(len(attempts)))
	d.MaxAllowed = limit * (burst.Seconds() + d.Served)
	return d
}

// check tolerates a rounding error of one connection.
func (d connectReport) check(limit float64) error {
	if limit == 0 && d.Rejected > 0 {
		return fmt.Errorf("%d connections were rejected", d.Rejected)
	}
	if passed := float64(d.Accepted); limit > 0 && (passed < d.MinAllowed-1 || passed > d.MaxAllowed+1) {
		return fmt.Errorf("%d connections were accepted, want %.1f to %.1f", d.Accepted, d.MinAllowed, d.MaxAllowed)
	}
	return nil
}
