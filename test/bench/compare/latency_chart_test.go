//go:build e2e

package compare

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// The plot area of the latency chart, in pixels.
const (
	plotLeft   = 56
	plotTop    = 52
	plotWidth  = 560
	plotHeight = 260
)

// latencyChart plots end-to-end latency against the rate of the fixed-rate workloads.
type latencyChart struct {
	svg                strings.Builder
	results            []workloadResult
	maxRate, maxMillis float64
}

func drawLatencyChart(results []workloadResult) string {
	results = slices.DeleteFunc(slices.Clone(results), func(w workloadResult) bool { return w.deleteBytes > 0 })
	c := &latencyChart{results: results, maxRate: 1, maxMillis: 1}
	for _, w := range results {
		c.maxRate = max(c.maxRate, 1.05*float64(w.rate))
		for _, s := range chartSeries {
			c.maxMillis = slices.Max(append(sorted(w.samples(s.broker), sample.p99Millis), c.maxMillis))
		}
	}
	fmt.Fprintf(&c.svg, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" font-family="sans-serif" font-size="12">`+
		`<rect width="100%%" height="100%%" fill="white"/>`+"\n", plotLeft+plotWidth+90, plotTop+plotHeight+48)
	c.drawAxes()
	for _, s := range chartSeries {
		c.drawSeries(s)
	}
	return c.svg.String() + "</svg>\n"
}

func (c *latencyChart) x(rate int) float64 { return plotLeft + plotWidth*float64(rate)/c.maxRate }

// y is logarithmic and starts at 1 ms, which is the producer's linger.
func (c *latencyChart) y(millis float64) float64 {
	return plotTop + plotHeight*(1-math.Log(max(millis, 1))/math.Log(1.1*c.maxMillis))
}

func (c *latencyChart) text(x, y float64, anchor, color, text string) {
	fmt.Fprintf(&c.svg, `<text x="%.0f" y="%.0f" text-anchor="%s" fill="%s">%s</text>`+"\n", x, y, anchor, color, text)
}

func (c *latencyChart) line(x1, y1, x2, y2 float64, color, attributes string) {
	fmt.Fprintf(&c.svg, `<line x1="%.0f" y1="%.0f" x2="%.0f" y2="%.0f" stroke="%s" %s/>`+"\n", x1, y1, x2, y2, color, attributes)
}

func (c *latencyChart) drawAxes() {
	c.text(8, 18, "start", "black", "Latency from producer to consumer, ms (logarithmic; lower is better)")
	c.text(8, 35, "start", "#666666", "Lines join the medians of the rounds. Bars span the p99 of the best and the worst round.")
	for decade := 1.0; decade <= c.maxMillis; decade *= 10 {
		for _, tick := range []float64{decade, 2 * decade, 5 * decade} {
			if y := c.y(tick); y >= plotTop {
				c.line(plotLeft, y, plotLeft+plotWidth, y, "#dddddd", "")
				c.text(plotLeft-8, y+4, "end", "black", fmt.Sprint(tick))
			}
		}
	}
	for _, w := range c.results {
		c.text(c.x(w.rate), plotTop+plotHeight+18, "middle", "black", fmt.Sprint(w.rate))
	}
	c.text(plotLeft+plotWidth/2, plotTop+plotHeight+38, "middle", "black", "MB/s produced and consumed")
}

func (c *latencyChart) drawSeries(s series) {
	// Each broker is shifted a little, so that their bars do not cover each other.
	shift := 5*float64(slices.Index(chartSeries, s)) - 2
	var p50s, p99s strings.Builder
	var lastP50, lastP99 float64
	for _, w := range c.results {
		tails := sorted(w.samples(s.broker), sample.p99Millis)
		if len(tails) == 0 {
			continue
		}
		x := c.x(w.rate) + shift
		lastP50 = c.y(w.median(s.broker, sample.p50Millis))
		lastP99 = c.y(w.median(s.broker, sample.p99Millis))
		fmt.Fprintf(&p50s, "%.0f,%.0f ", x, lastP50)
		fmt.Fprintf(&p99s, "%.0f,%.0f ", x, lastP99)
		c.line(x, c.y(tails[0]), x, c.y(tails[len(tails)-1]), s.color, `stroke-width="4" stroke-opacity="0.4"`)
	}
	if p99s.Len() == 0 {
		return
	}
	const polyline = `<polyline points="%s" fill="none" stroke="%s" stroke-width="2" %s/>` + "\n"
	fmt.Fprintf(&c.svg, polyline, &p99s, s.color, "")
	fmt.Fprintf(&c.svg, polyline, &p50s, s.color, `stroke-dasharray="5 4"`)
	c.text(plotLeft+plotWidth-8, lastP99+4, "start", s.color, s.broker+" p99")
	c.text(plotLeft+plotWidth-8, lastP50+4, "start", s.color, s.broker+" p50")
}
