package peaks

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"kaasd/internal/input/bytesize"
	"kaasd/internal/input/duration"
	"kaasd/internal/quota/model"
)

// The verdicts of a Forecast.
const (
	Throttles = "throttles"
	Close     = "close"
	Unknown   = "unknown"
	Fits      = "fits"
)

var worstFirst = []string{Throttles, Close, Unknown, Fits}

// Forecast says what a quota would have done to the traffic of the days that are kept.
type Forecast struct {
	Verdict        string  `json:"verdict"`
	Days           int     `json:"days"`             // on which it would have throttled
	MinWaitSeconds float64 `json:"min_wait_seconds"` // the client would have fallen that far behind
	FitsFrom       float64 `json:"fits_from"`        // with the same burst; 0 if no rate is known to fit
	// Use is the peak that the rate must cover, divided by the rate.
	Use             float64 `json:"use,omitempty"`
	MeasuredDays    int     `json:"measured_days,omitempty"` // calendar days
	MeasuredSeconds float64 `json:"measured_seconds,omitempty"`
	Reason          string  `json:"reason,omitempty"` // for Close and Unknown
	Text            string  `json:"text,omitempty"`   // the result of String, for the web UI

	// For a quota that gives many names a token bucket each:
	Worst  []NamedForecast `json:"worst,omitempty"`
	Counts map[string]int  `json:"counts,omitempty"` // of all names, by verdict
}

// NamedForecast is the verdict for one of the names under a quota.
type NamedForecast struct {
	Name           string  `json:"name"`
	Verdict        string  `json:"verdict"`
	Days           int     `json:"days"`
	MinWaitSeconds float64 `json:"min_wait_seconds"`
	use            float64
}

const (
	noTraffic   = "no traffic in 31 days"
	hasEvicted  = "the broker has dropped peaks to save memory"
	missingPeer = "the peaks of a broker are missing"
	tooCoarse   = "the peaks from before the upgrade are too coarse to tell"
)

// NoOwnPeaks is the forecast for clients whose traffic the broker does not measure apart from that of others.
var NoOwnPeaks = Forecast{Verdict: Unknown, Reason: "several users have this client ID, and share its peaks"}

// Forecast applies the rules of the package comment to a quota.
func (t Traffic) Forecast(k model.Kind, rate float64, burst time.Duration) Forecast {
	m, since := t.month, t.since()
	f := Forecast{MeasuredSeconds: float64(m.Now.Unix() - since), MeasuredDays: int(dayOf(m.Now.Unix())-dayOf(since)) + 1}
	var need, exactNeed [len(Spans)]float64 // of all days, and of those that are not estimated
	var clearDays, throttledDays int
	days := t.days(k)
	for i := range days {
		d := &days[i]
		if d.throttled { // the throttle has hidden its demand, and the backlog has inflated it
			throttledDays++
		}
		if d.throttled || !d.hasTraffic() {
			continue
		}
		clearDays++
		wait := 0.0
		for s, span := range Spans {
			need[s] = max(need[s], t.need(d, s))
			if !d.estimated {
				exactNeed[s] = max(exactNeed[s], t.need(d, s))
			}
			wait = max(wait, span*(d.proven[s]/rate-1)-float64(d.lost[s])-burst.Seconds())
		}
		if wait > 0 && !t.HasOthers {
			f.Days++
			f.MinWaitSeconds = max(f.MinWaitSeconds, wait)
		}
	}
	f.MeasuredDays = max(f.MeasuredDays, clearDays+throttledDays)
	span := m.spanFor(burst)
	lowest := slices.Min(need[:max(span, 0)+1])
	f.Use = lowest / rate
	clearDaysFit := span >= 0 && f.Use <= 1

	f.Verdict = Close
	switch {
	case f.Days > 0:
		f.Verdict = Throttles
	case throttledDays > 0:
		f.Reason = describeThrottledDays(throttledDays, clearDays, clearDaysFit)
	case m.Missing:
		f.Verdict, f.Reason = Unknown, missingPeer
	case t.MayLack:
		f.Verdict, f.Reason = Unknown, hasEvicted
	case clearDays == 0:
		return Forecast{Verdict: Unknown, Reason: noTraffic}
	case clearDaysFit:
		f.Verdict = Fits
	case span < 0:
		f.Reason = "the peaks cannot show that a burst under a second fits"
	case t.HasOthers:
		f.Reason = "the peaks include clients that another quota limits"
	case slices.Min(exactNeed[:span+1]) <= rate:
		f.Reason = tooCoarse
	}
	if span >= 0 && throttledDays == 0 && !m.Missing && !t.MayLack {
		f.FitsFrom = RoundUp(lowest)
	}
	return f
}

func describeThrottledDays(throttled, others int, othersFit bool) string {
	text := "it was throttled on " + countDays(throttled) + ", which hid its demand"
	switch {
	case others == 0:
		return text + "; a day without a throttle will show it"
	case othersFit:
		return text + "; the other days fit"
	}
	return text + "; the other days are close"
}

func countDays(n int) string {
	if n == 1 {
		return "1 day"
	}
	return fmt.Sprintf("%d days", n)
}

// RoundUp rounds a rate up to whole KiB, or to quarters of a larger unit.
func RoundUp(rate float64) float64 {
	step := float64(1 << 10)
	for unit := float64(1 << 20); unit <= rate; unit *= 1024 {
		step = unit / 4
	}
	return math.Ceil(rate/step) * step
}

// maxWorst is the number of names that a Group lists.
const maxWorst = 5

// Group combines the forecasts of the names that one quota binds. The zero value has none.
type Group struct {
	worst      Forecast
	names      []NamedForecast
	counts     map[string]int
	fitsFrom   float64
	cannotTell bool // which rate fits all names
}

func compareNamed(a, b NamedForecast) int {
	return cmp.Or(slices.Index(worstFirst, a.Verdict)-slices.Index(worstFirst, b.Verdict),
		cmp.Compare(b.MinWaitSeconds, a.MinWaitSeconds), cmp.Compare(b.use, a.use))
}

// Add counts the forecast of one name, unless that has had no traffic.
func (g *Group) Add(name string, f Forecast) {
	if f.Reason == noTraffic {
		return
	}
	if g.counts == nil {
		g.counts = map[string]int{}
	}
	g.counts[f.Verdict]++
	g.fitsFrom = max(g.fitsFrom, f.FitsFrom)
	g.cannotTell = g.cannotTell || f.FitsFrom == 0
	named := NamedForecast{name, f.Verdict, f.Days, f.MinWaitSeconds, f.Use}
	i, _ := slices.BinarySearchFunc(g.names, named, func(a, b NamedForecast) int { return cmp.Or(compareNamed(a, b), -1) })
	if i == 0 {
		g.worst = f
	}
	g.names = slices.Insert(g.names, i, named)
	g.names = g.names[:min(len(g.names), maxWorst)]
}

// Forecast returns that of the worst name. kind is that of the names.
func (g *Group) Forecast(m *Month, kind Kind) Forecast {
	f := g.worst
	f.Worst, f.Counts, f.FitsFrom = g.names, g.counts, g.fitsFrom
	if g.cannotTell || m.IsIncomplete(kind) {
		f.FitsFrom = 0
	}
	switch seemsToFit := len(g.names) == 0 || f.Verdict == Fits; {
	case seemsToFit && m.Missing:
		f.Verdict, f.Reason = Unknown, missingPeer
	case seemsToFit && m.IsIncomplete(kind):
		f.Verdict, f.Reason = Unknown, hasEvicted
	case len(g.names) == 0:
		f.Verdict, f.Reason = Unknown, noTraffic
	}
	return f
}

// String returns the forecast as a sentence. It does not escape the names.
func (f Forecast) String() string {
	var text string
	switch f.Verdict {
	case Fits:
		text = "would have fitted, measured for " + duration.Approx(time.Duration(f.MeasuredSeconds)*time.Second)
	case Throttles:
		text = fmt.Sprintf("would have throttled on %d of %s", f.Days, countDays(f.MeasuredDays))
		if f.MinWaitSeconds >= 1 {
			text += ", for " + describeWait(f.MinWaitSeconds) + " or more"
		}
	case Close:
		text = "close: " + cmp.Or(f.Reason, "it may have throttled")
	default:
		text = "unknown: " + f.Reason
	}
	if f.Verdict != Fits && f.FitsFrom > 0 {
		text += "; " + bytesize.Format(f.FitsFrom) + "/s would have fitted"
	}
	var groups []string
	for _, verdict := range worstFirst {
		var names []string
		for _, w := range f.Worst {
			if w.Verdict == verdict && verdict != Fits {
				names = append(names, fmt.Sprintf("%.64q", w.Name))
			}
		}
		switch rest := f.Counts[verdict] - len(names); {
		case len(names) > 0 && rest > 0:
			groups = append(groups, fmt.Sprintf("%s: %s and %d more", verdict, strings.Join(names, ", "), rest))
		case len(names) > 0:
			groups = append(groups, verdict+": "+strings.Join(names, ", "))
		case rest > 0:
			groups = append(groups, fmt.Sprintf("%s: %d", verdict, rest))
		}
	}
	if len(groups) > 0 {
		text += " (" + strings.Join(groups, "; ") + ")"
	}
	return text
}

func describeWait(seconds float64) string {
	if seconds < 120 {
		return fmt.Sprintf("%d s", int(seconds))
	}
	return duration.Approx(time.Duration(min(seconds, 1e9)) * time.Second)
}
