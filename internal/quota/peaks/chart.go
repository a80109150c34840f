package peaks

import (
	"math"
	"time"

	"kaasd/internal/quota/model"
)

// Chart is a month of the peaks that a rate must cover, oldest first.
type Chart struct {
	SpanSeconds float64       `json:"span_seconds"`
	FirstDay    time.Time     `json:"first_day"`
	Peaks       [Days]float64 `json:"peaks"`
	Throttled   [Days]bool    `json:"throttled"`

	span int
}

// NewChart returns an empty chart for a quota with a burst.
func (m *Month) NewChart(burst time.Duration) *Chart {
	span := max(m.spanFor(burst), 0)
	return &Chart{SpanSeconds: Spans[span], FirstDay: time.Unix(oldest(m.Now.Unix()), 0).UTC(), span: span}
}

// Include raises c to the peaks of one token bucket.
func (c *Chart) Include(t Traffic, k model.Kind) {
	for i, d := range t.days(k) {
		c.Peaks[i] = max(c.Peaks[i], math.Ceil(t.need(&d, c.span)))
		c.Throttled[i] = c.Throttled[i] || d.throttled
	}
}
