//go:build e2e && linux

package drills

import (
	"slices"
	"strings"
	"testing"
	"time"

	"kaasd/test/harness"
)

// rateWindow is the real time between the two scrapes of a phase. It exceeds the resolution of timestamps.
const rateWindow = 1200 * time.Millisecond

// target is an HTTP endpoint that is scraped.
type target struct {
	address string
	labels  string // as in a selector
	gone    bool   // service discovery does not list it

	last    map[string]float64 // the real values of the last recorded scrape
	added   map[string]float64 // what stretching has added to each counter
	shifted map[string]float64 // the recorded value of each timestamp
}

// scrape is the real values of a target's series, including "up".
type scrape struct {
	values map[string]float64
	at     time.Time
}

func (g *target) scrape(t *testing.T) scrape {
	switch {
	case g.gone:
		return scrape{at: time.Now()}
	case !harness.IsListening(g.address):
		return scrape{map[string]float64{"up": 0}, time.Now()}
	}
	values := harness.Metrics(t, g.address)
	values["up"] = 1
	return scrape{values, time.Now()}
}

func nameOf(series string) string {
	name, _, _ := strings.Cut(series, "{")
	return name
}

func hasSuffix(series string, suffixes ...string) bool {
	return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(nameOf(series), suffix) })
}

const started = "process_start_time_seconds"

func isTimestamp(series string) bool { return hasSuffix(series, "_timestamp_seconds", started) }

// withLabels adds the target's labels to a series.
func (g *target) withLabels(series string) string {
	name, own, found := strings.Cut(series, "{")
	if !found {
		return name + "{" + g.labels + "}"
	}
	return name + "{" + g.labels + "," + own
}

// recording has one sample a minute of each series. Its time begins at 0.
type recording struct {
	t       *testing.T
	targets []*target
	minutes int                        // recorded so far
	samples map[string]map[int]float64 // by series and minute
}

// now returns the minute of the last sample.
func (r *recording) now() int { return r.minutes - 1 }

// phase is two scrapes of each target.
type phase struct{ first, second []scrape }

func anyPhase(phase) error { return nil }

// hold records the present state for some minutes, once ready accepts it.
func (r *recording) hold(minutes int, ready func(phase) error) {
	r.t.Helper()
	scrapeAll := func() (all []scrape) {
		for _, g := range r.targets {
			all = append(all, g.scrape(r.t))
		}
		return all
	}
	var p phase
	harness.Eventually(r.t, func() error {
		p.first = scrapeAll()
		time.Sleep(rateWindow)
		p.second = scrapeAll()
		return ready(p)
	})
	for i, g := range r.targets {
		r.stretch(g, p.first[i], p.second[i], minutes)
	}
	r.minutes += minutes
}

// stretch records the second scrape, and continues it at the rates since the first.
func (r *recording) stretch(g *target, first, second scrape, minutes int) {
	if second.values[started] != g.last[started] || g.added == nil {
		g.last = nil
		g.added = map[string]float64{}
		g.shifted = map[string]float64{}
	}
	now := float64(second.at.UnixMicro()) / 1e6
	for series, value := range second.values {
		start, step := value, 0.0
		last, existed := g.last[series]
		switch {
		case hasSuffix(series, "_total", "_count", "_sum", "_bucket"):
			if !existed || value < last {
				g.added[series] = 0
			}
			start += g.added[series]
			step = max(value-first.values[series], 0) / second.at.Sub(first.at).Minutes()
			g.added[series] += step * float64(minutes-1)
		case isTimestamp(series) && value != 0:
			if value != last { // it keeps the age at which it is first seen
				g.shifted[series] = float64(60*r.minutes) + value - now
			}
			if earlier := first.values[series]; earlier != 0 && earlier < value && value <= now { // it follows the clock
				step = 60
			}
			start = g.shifted[series]
			g.shifted[series] += step * float64(minutes-1)
		}
		full := g.withLabels(series)
		if r.samples[full] == nil {
			r.samples[full] = map[int]float64{}
		}
		for i := range minutes {
			r.samples[full][r.minutes+i] = start + step*float64(i)
		}
	}
	g.last = second.values
}
