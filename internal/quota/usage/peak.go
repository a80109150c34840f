package usage

import (
	"cmp"
	"slices"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

const (
	// peakHours is how long peaks are kept.
	peakHours = 24
	// The one-minute window advances in peakSteps steps.
	peakSteps     = 12
	peakStepTicks = 60 * bucket.Second / peakSteps
	stepsPerHour  = 60 * peakSteps
)

// Peak is the highest one-minute rate of a user, client ID or application, in bytes per second.
// In the first minute of its traffic it is the average so far.
type Peak struct {
	Name      string  `json:"name"`
	Produce   float64 `json:"produce"`
	Fetch     float64 `json:"fetch"`
	Throttled bool    `json:"throttled"` // its demand may be higher

	// The bytes of the busiest second.
	ProduceSecond float64 `json:"produce_second"`
	FetchSecond   float64 `json:"fetch_second"`
}

// Peaks lists the peaks of up to 24 hours by name.
type Peaks struct {
	MeasuredSeconds float64 `json:"measured_seconds"`
	Users           []Peak  `json:"users"`
	ClientIDs       []Peak  `json:"client_ids"`
	Applications    []Peak  `json:"applications"`
	BurstSeconds    float64 `json:"burst_seconds"` // of a user's quota
}

// Peaks returns the peak rates of a table that has existed for uptime.
func (t *Table[T]) Peaks(uptime time.Duration, now int64) Peaks {
	for _, r := range t.records {
		t.flush(r, now)
	}
	p := Peaks{
		MeasuredSeconds: min(uptime, peakHours*time.Hour).Seconds(),
		Users:           t.userPeaks.list(now), ClientIDs: t.clientPeaks.list(now), Applications: t.applicationPeaks.list(now),
	}
	for _, peaks := range [][]Peak{p.Users, p.ClientIDs, p.Applications} {
		slices.SortFunc(peaks, func(a, b Peak) int { return cmp.Compare(a.Name, b.Name) })
	}
	return p
}

// peakTable tracks a bounded number of names and prefers the highest peaks.
type peakTable struct {
	byName   map[string]*peakHistory
	capacity int
}

func newPeakTable(capacity int) peakTable { return peakTable{map[string]*peakHistory{}, capacity} }

func (t *peakTable) add(name string, k model.Kind, bytes int64, throttled bool, now int64) {
	h := t.byName[name]
	if h == nil {
		if len(t.byName) > t.capacity {
			t.evictLowest(now)
		}
		h = &peakHistory{stepAt: now - bucket.Second/2, secondAt: now} // the traffic began within the last second
		t.byName[name] = h
	}
	h.add(k, bytes, throttled, now)
}

func (t *peakTable) evictLowest(now int64) {
	peaks := t.list(now)
	slices.SortFunc(peaks, func(a, b Peak) int { return cmp.Compare(a.Produce+a.Fetch, b.Produce+b.Fetch) })
	for _, p := range peaks[:max(len(peaks)-t.capacity*3/4, 0)] {
		delete(t.byName, p.Name)
	}
}

// list returns the peaks in no order, and drops names whose peaks have expired.
func (t *peakTable) list(now int64) []Peak {
	peaks := make([]Peak, 0, len(t.byName))
	for name, h := range t.byName {
		if p := h.peak(name, now); p.Produce+p.Fetch > 0 {
			peaks = append(peaks, p)
		} else {
			delete(t.byName, name)
		}
	}
	return peaks
}

// peakHistory holds two ring buffers that are indexed by the time since the first
// traffic.
type peakHistory struct {
	step   int64                                // number of the current step
	stepAt int64                                // ticks: when it began
	minute [peakSteps][model.Directions]float32 // bytes
	hours  [peakHours]hourPeak

	second   [model.Directions]float32 // bytes
	secondAt int64                     // ticks: when it began
}

type hourPeak struct {
	bytes     [model.Directions]float32 // of the busiest minute
	second    [model.Directions]float32 // of the busiest second
	throttled bool
}

// advance clears the steps and hours that have left their windows.
func (h *peakHistory) advance(now int64) {
	steps := int64(bucket.Age(h.stepAt, now) / bucket.ToDuration(peakStepTicks))
	for i := range min(steps, peakSteps) {
		clear(h.minute[(h.step+1+i)%peakSteps][:])
	}
	hour := h.step / stepsPerHour
	h.step, h.stepAt = h.step+steps, h.stepAt+steps*peakStepTicks
	for i := range min(h.step/stepsPerHour-hour, peakHours) {
		h.hours[(hour+1+i)%peakHours] = hourPeak{}
	}
}

func (h *peakHistory) add(k model.Kind, bytes int64, throttled bool, now int64) {
	h.advance(now)
	h.minute[h.step%peakSteps][k] += float32(bytes)
	var sum float32
	for _, step := range h.minute {
		sum += step[k]
	}
	if bucket.Age(h.secondAt, now) > time.Second/2 { // samples are about a second apart
		clear(h.second[:])
		h.secondAt = now
	}
	h.second[k] += float32(bytes)
	hour := &h.hours[h.step/stepsPerHour%peakHours]
	hour.second[k] = max(hour.second[k], h.second[k])
	hour.bytes[k], hour.throttled = max(hour.bytes[k], sum), hour.throttled || throttled
}

func (h *peakHistory) peak(name string, now int64) Peak {
	h.advance(now)
	span := time.Minute.Seconds()
	if h.step < peakSteps {
		span = max(bucket.ToSeconds(h.step*peakStepTicks+now-h.stepAt), 1)
	}
	p := Peak{Name: name}
	for _, hour := range h.hours {
		p.Produce = max(p.Produce, float64(hour.bytes[model.Produce])/span)
		p.Fetch = max(p.Fetch, float64(hour.bytes[model.Fetch])/span)
		p.ProduceSecond = max(p.ProduceSecond, float64(hour.second[model.Produce]))
		p.FetchSecond = max(p.FetchSecond, float64(hour.second[model.Fetch]))
		p.Throttled = p.Throttled || hour.throttled
	}
	return p
}
