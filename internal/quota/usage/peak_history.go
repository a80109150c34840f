package usage

import (
	"slices"
	"time"
	"unsafe"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

const (
	// peakDays is how many days before today are kept, so that they include a monthly job. Days are those of UTC.
	peakDays      = 31
	secondsPerDay = 24 * 60 * 60

	// The one-minute window advances in peakSteps steps.
	peakSteps     = 12
	peakStepTicks = 60 * bucket.Second / peakSteps
)

func dayOf(unix int64) uint16 { return uint16(unix / secondsPerDay) }

// peakSample is what one client has counted in one direction since its previous sample.
type peakSample struct {
	counts    bucket.Counts
	throttled bool // lately, by a limit of any kind
}

// peakHistory is the traffic of one name.
type peakHistory struct {
	days []dayPeak // oldest first
	last lastTimes

	step   int64                                // number of the current step, from the first traffic
	stepAt int64                                // ticks: when it began
	minute [peakSteps][model.Directions]float32 // a ring of bytes

	second   [model.Directions]float32 // bytes
	secondAt int64                     // ticks: when it began

	muted   [model.Directions]float32 // seconds: the longest mute among the samples of one time
	mutedAt int64                     // ticks: that time
}

// lastTimes are Unix seconds, or 0.
type lastTimes struct {
	Active            uint32
	Throttled, Excess [model.Directions]uint32
}

// dayPeak is one day of a peakHistory. Its fields are stored in this order.
type dayPeak struct {
	Day       uint16 // see dayOf
	Throttled bool

	Minute, Second [model.Directions]float32 // bytes of the busiest one
	Muted          [model.Directions]float32 // seconds
	Excess         [model.Directions]float32 // bytes
}

func newPeakHistory(now int64) *peakHistory {
	return &peakHistory{stepAt: now - bucket.Second/2, secondAt: now} // the traffic began within the last second
}

func (h *peakHistory) bytes() int { return cap(h.days) * int(unsafe.Sizeof(dayPeak{})) }

// advance clears the steps and the days that have left their windows.
func (h *peakHistory) advance(unix, now int64) {
	steps := int64(bucket.Age(h.stepAt, now) / bucket.ToDuration(peakStepTicks))
	for i := range min(steps, peakSteps) {
		clear(h.minute[(h.step+1+i)%peakSteps][:])
	}
	h.step, h.stepAt = h.step+steps, h.stepAt+steps*peakStepTicks

	today := dayOf(unix)
	for i := range h.days {
		h.days[i].Day = min(h.days[i].Day, today) // after the clock was set back, it would never expire
	}
	h.days = slices.DeleteFunc(h.days, func(d dayPeak) bool { return today-d.Day > peakDays })
}

// today returns the entry of the current day. Before it begins one, it drops the days that can no longer matter,
// which leaves about six of a user whose load varies at random.
func (h *peakHistory) today(unix int64) *dayPeak {
	if n := len(h.days); n == 0 || h.days[n-1].Day != dayOf(unix) {
		if n > 0 {
			h.days = append(slices.DeleteFunc(h.days[:n-1], h.days[n-1].hides), h.days[n-1])
		}
		h.days = append(h.days[max(len(h.days)-peakDays, 0):], dayPeak{Day: dayOf(unix)})
	}
	return &h.days[len(h.days)-1]
}

// hides reports whether an earlier day adds nothing to d, which expires later.
func (d dayPeak) hides(earlier dayPeak) bool {
	for k := range model.Directions {
		isHigher := earlier.Minute[k] > d.Minute[k] || earlier.Second[k] > d.Second[k]
		if isHigher || earlier.Muted[k] > 0 || earlier.Excess[k] > 0 {
			return false
		}
	}
	return d.Throttled || !earlier.Throttled
}

func (h *peakHistory) add(k model.Kind, s peakSample, unix, now int64) {
	h.advance(unix, now)
	bytes, muted := float32(s.counts[unitsCount]), float32(s.counts[mutedNanosCount])/1e9
	h.minute[h.step%peakSteps][k] += bytes
	var sum float32
	for _, step := range h.minute {
		sum += step[k]
	}
	if bucket.Age(h.secondAt, now) > time.Second/2 { // samples are about a second apart
		clear(h.second[:])
		h.secondAt = now
	}
	h.second[k] += bytes

	day := h.today(unix)
	day.Minute[k] = max(day.Minute[k], sum)
	day.Second[k] = max(day.Second[k], h.second[k])
	day.Throttled = day.Throttled || s.throttled
	if bytes > 0 {
		h.last.Active = uint32(unix)
	}
	if h.mutedAt != now {
		clear(h.muted[:])
		h.mutedAt = now
	}
	if muted > h.muted[k] { // the mutes of several clients overlap
		day.Muted[k] += muted - h.muted[k]
		h.muted[k] = muted
		h.last.Throttled[k] = uint32(unix)
	}
	if excess := s.counts[excessCount]; excess > 0 {
		day.Excess[k] += float32(excess)
		h.last.Excess[k] = uint32(unix)
	}
}

func (h *peakHistory) peak(name string, unix, now int64) Peak {
	h.advance(unix, now)
	span := time.Minute.Seconds()
	if h.step < peakSteps {
		span = max(bucket.ToSeconds(h.step*peakStepTicks+now-h.stepAt), 1)
	}
	at := func(seconds uint32) time.Time { return time.Unix(min(int64(seconds), unix), 0).UTC() }
	p := Peak{Name: name, LastActiveAt: at(h.last.Active)}
	for _, day := range h.days {
		p.Produce = max(p.Produce, float64(day.Minute[model.Produce])/span)
		p.Fetch = max(p.Fetch, float64(day.Minute[model.Fetch])/span)
		p.ProduceSecond = max(p.ProduceSecond, float64(day.Second[model.Produce]))
		p.FetchSecond = max(p.FetchSecond, float64(day.Second[model.Fetch]))
		p.Throttled = p.Throttled || day.Throttled
		for k, l := range [...]*Limited{&p.ProduceLimited, &p.FetchLimited} {
			if day.Muted[k] > 0 {
				l.ThrottledSeconds += float64(day.Muted[k])
				l.LastThrottledAt = at(h.last.Throttled[k])
			}
			if day.Excess[k] > 0 {
				l.ExcessBytes += float64(day.Excess[k])
				l.LastExcessAt = at(h.last.Excess[k])
			}
		}
	}
	return p
}
