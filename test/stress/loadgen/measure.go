package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
)

// entry records one response. Times are relative to the start of the run.
type entry struct {
	connection int
	sent       time.Duration // request sent
	at         time.Duration // response received
	throttle   time.Duration // ThrottleTimeMs of the response
	debt       time.Duration // part of throttle that is bucket debt rather than queueing
	charged    int           // bytes; 0 for an empty throttled response
}

// paid returns the time at which the bucket's debt, as of this response, is repaid.
func (e entry) paid() time.Duration { return e.at + e.debt }

// report is the JSON result for one bucket.
type report struct {
	Bucket            string  `json:"bucket"`
	ChargedBytes      int     `json:"charged_bytes"`
	Seconds           float64 `json:"seconds"`
	Rate              float64 `json:"rate"` // bytes per second
	Limit             float64 `json:"limit"`
	ErrorPercent      float64 `json:"error_percent"`
	AccountingPercent float64 `json:"books_percent"`
	Responses         int     `json:"answers"`
	Throttled         int     `json:"throttled"`
	PerConnectionMin  int     `json:"per_connection_min"` // bytes
	PerConnectionMax  int     `json:"per_connection_max"`
}

// summarize computes the rate. With a limit, it ignores responses until every connection
// has been throttled. With a burst, it also computes the accounting error.
func summarize(entries []entry, connections int, limit float64, burst time.Duration) (report, error) {
	r := report{Limit: limit, Responses: len(entries)}
	for _, e := range entries {
		if e.throttle > 0 {
			r.Throttled++
		}
	}
	begin := time.Duration(0)
	if limit > 0 {
		var err error
		if begin, err = allThrottled(entries, connections); err != nil {
			return r, err
		}
	}
	charged := slices.DeleteFunc(slices.Clone(entries), func(e entry) bool { return e.charged == 0 })
	slices.SortFunc(charged, func(a, b entry) int { return cmp.Compare(a.paid(), b.paid()) })
	if burst > 0 && len(charged) > 0 {
		r.AccountingPercent = accountingError(charged, limit, burst)
	}
	first := slices.IndexFunc(charged, func(e entry) bool { return e.paid() >= begin })
	if first < 0 || len(charged)-first < 2 {
		return r, errors.New("too few responses to measure (increase --duration)")
	}
	window := charged[first+1:]
	per := make([]int, connections)
	for _, e := range window {
		r.ChargedBytes += e.charged
		per[e.connection] += e.charged
	}
	r.Seconds = (window[len(window)-1].paid() - charged[first].paid()).Seconds()
	if r.Seconds <= 0 {
		return r, errors.New("measurement window is empty (increase --duration)")
	}
	r.Rate = float64(r.ChargedBytes) / r.Seconds
	if limit > 0 {
		r.Rate = medianRate(charged[first:])
		r.ErrorPercent = 100 * (r.Rate - limit) / limit
	}
	r.PerConnectionMin, r.PerConnectionMax = slices.Min(per), slices.Max(per)
	return r, nil
}

// medianRate returns the median rate over all windows that span half of the responses. A
// single window would depend on two timestamps, and one late response could skew it by
// several percent.
func medianRate(charged []entry) float64 {
	sums := make([]int, len(charged))
	for i, e := range charged[1:] {
		sums[i+1] = sums[i] + e.charged
	}
	half := len(charged) / 2
	var rates []float64
	for i, e := range charged[half:] {
		if took := e.paid() - charged[i].paid(); took > 0 {
			rates = append(rates, float64(sums[half+i]-sums[i])/took.Seconds())
		}
	}
	slices.Sort(rates)
	return rates[len(rates)/2]
}

// accountingError returns the percentage by which the total charge deviates from limit *
// (burst + time until the debt is repaid). To tolerate late responses, the result is the
// median over the last quarter of the entries.
func accountingError(charged []entry, limit float64, burst time.Duration) float64 {
	earliest, latest := refillStart(charged, limit)
	var sum float64
	var off []float64
	for i, e := range charged {
		sum += float64(e.charged)
		if i >= len(charged)*3/4 {
			least := limit * (burst + e.paid() - latest).Seconds()
			most := limit * (burst + e.paid() - earliest).Seconds()
			off = append(off, 100*(min(sum-least, 0)+max(sum-most, 0))/most)
		}
	}
	slices.Sort(off)
	return off[len(off)/2]
}

// refillStart bounds the time from which the bucket has gained tokens at the limit. That is
// when the first request was charged, unless the load then paused until the bucket was full
// again. A full bucket gains nothing, so the start moves by the time that it stayed full.
// Pauses after the first throttle do not count, because a mute that is too long would look
// like one.
func refillStart(charged []entry, limit float64) (earliest, latest time.Duration) {
	earliest = slices.MinFunc(charged, func(a, b entry) int { return cmp.Compare(a.sent, b.sent) }).sent
	byArrival := slices.SortedFunc(slices.Values(charged), func(a, b entry) int { return cmp.Compare(a.at, b.at) })
	var refill time.Duration // time to regain what the earlier responses were charged
	for _, e := range byArrival {
		latest = max(latest, e.at-refill)
		if e.throttle > 0 {
			break
		}
		refill += time.Duration(float64(e.charged) / limit * float64(time.Second))
	}
	return earliest, latest
}

// checkMuted verifies that connections were muted for about the reported throttle time.
// It compares totals per connection to tolerate late responses, and deducts 1 ms per
// throttle because the broker rounds up.
func checkMuted(entries []entry, connections int) error {
	const slack, share = 500 * time.Millisecond, 0.9
	type held struct {
		responses                      int
		first, last, reported, pending time.Duration
	}
	all := make([]held, connections)
	for _, e := range entries {
		h := &all[e.connection]
		if h.responses++; h.responses == 1 {
			h.first = e.at
		}
		h.reported += h.pending
		h.last, h.pending = e.at, max(e.throttle-time.Millisecond, 0)
	}
	for i, h := range all {
		if took := h.last - h.first; float64(h.reported)*share > float64(took+slack) {
			return fmt.Errorf("connection %d was throttled for %v within %v: the broker reports throttles but does not mute", i, h.reported, took)
		}
	}
	return nil
}

// allThrottled returns the time at which every connection's first throttle is repaid.
func allThrottled(entries []entry, connections int) (time.Duration, error) {
	first := map[int]time.Duration{}
	for _, e := range entries {
		if e.throttle == 0 {
			continue
		}
		if t, ok := first[e.connection]; !ok || e.paid() < t {
			first[e.connection] = e.paid()
		}
	}
	if missing := connections - len(first); missing > 0 {
		return 0, fmt.Errorf("%d of %d connections were never throttled", missing, connections)
	}
	var last time.Duration
	for _, t := range first {
		last = max(last, t)
	}
	return last, nil
}
