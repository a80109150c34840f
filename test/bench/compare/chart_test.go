//go:build e2e

package compare

import (
	"fmt"
	"slices"
	"strings"
)

// Chart geometry in pixels.
const (
	labelWidth   = 140
	panelWidth   = 250
	barWidth     = 195
	barHeight    = 11
	rowHeight    = 44
	headerHeight = 58
)

type series struct{ broker, color string }

var chartSeries = []series{{"kaasd", "#0072b2"}, {"kafka", "#e69f00"}}

var panels = []struct {
	title  string
	metric func(sample) float64
}{
	{"MB/s (higher is better)", sample.throughput},
	{"Broker CPU s/GB (lower is better)", sample.cpuPerGB},
	{"p99 ms (lower is better)", sample.p99Millis},
}

// chart draws the medians as an SVG image.
func chart(results []workloadResult) string {
	var svg strings.Builder
	text := func(x, y, size int, s string) {
		fmt.Fprintf(&svg, `<text x="%d" y="%d" font-size="%d">%s</text>`+"\n", x, y, size, s)
	}
	bar := func(x, y, width int, color, label string) {
		fmt.Fprintf(&svg, `<rect x="%d" y="%d" width="%d" height="%d" fill="%s"/>`, x, y, width, barHeight-1, color)
		text(x+width+4, y+barHeight-2, 10, label)
	}
	fmt.Fprintf(&svg, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" font-family="sans-serif"><rect width="100%%" height="100%%" fill="white"/>`+"\n",
		labelWidth+len(panels)*panelWidth, headerHeight+len(results)*rowHeight)
	for i, s := range chartSeries {
		if slices.ContainsFunc(results, func(w workloadResult) bool { return len(w.samples(s.broker)) > 0 }) {
			bar(labelWidth+70*i, 10, barHeight, s.color, s.broker)
		}
	}
	text(labelWidth+panelWidth, 19, 10, "Each group of bars has its own scale, which starts at zero.")
	for column, p := range panels {
		text(labelWidth+column*panelWidth, headerHeight-12, 12, p.title)
	}
	for row, w := range results {
		y := headerHeight + row*rowHeight
		text(8, y+20, 12, w.name)
		for column, p := range panels {
			longest := slices.Max(sorted(chartSeries, func(s series) float64 { return w.median(s.broker, p.metric) }))
			for i, s := range chartSeries {
				if v := w.median(s.broker, p.metric); v > 0 {
					bar(labelWidth+column*panelWidth, y+i*barHeight, max(1, int(barWidth*v/longest)), s.color, number(v))
				}
			}
		}
	}
	return svg.String() + "</svg>\n"
}
