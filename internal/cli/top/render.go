package top

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/output"
)

// WriteTable writes rows under a header. It omits the IP column if no row uses it.
func WriteTable(w io.Writer, rows []Row) {
	names := []string{"USER", "CLIENT-ID"}
	if slices.ContainsFunc(rows, func(r Row) bool { return r.IP != nil }) {
		names = append(names, "IP")
	}
	table := [][]string{slices.Concat([]string{"QUOTA"}, names, []string{"LIMIT", "RATE", "USE ", "THROTTLE/S", "REQ/S", "MUTED"})}
	for _, r := range rows {
		limit, use, throttle, requests := "none", "  - ", "0", "-"
		if r.Limit != nil {
			limit, use = clientquota.Format(r.Quota, *r.Limit), fmt.Sprintf("%3.0f%%", 100*r.Use)
		}
		if r.Throttle != 0 {
			throttle = fmt.Sprintf("%.2f s", r.Throttle)
		}
		if r.Quota != clientquota.Request.Short { // its count includes the requests of the other rows
			requests = strconv.FormatFloat(round(r.Requests), 'f', -1, 64)
		}
		table = append(table, slices.Concat([]string{r.Quota}, r.names()[:len(names)],
			[]string{limit, formatRate(r.Quota, r.Rate), use, throttle, requests, strconv.FormatInt(r.Muted, 10)}))
	}
	output.Table(w, "", table)
}

// round keeps one decimal below 10 and none above.
func round(v float64) float64 {
	if v < 10 {
		return math.Round(10*v) / 10
	}
	return math.Round(v)
}

func formatRate(key string, rate float64) string {
	if key == clientquota.Produce.Short || key == clientquota.Fetch.Short {
		return output.ApproxSize(rate) + "/s"
	}
	return clientquota.Format(key, round(rate))
}

// render returns max(height, 3) lines of at most width characters.
func (v *view) render(width, height int) []string {
	var table strings.Builder
	WriteTable(&table, v.visibleRows())
	lines := make([]string, max(height, 3))
	copy(lines[1:], strings.Split(table.String(), "\n"))
	lines[0], lines[len(lines)-1] = v.header(width), v.footer()
	for i, line := range lines {
		lines[i] = fmt.Sprintf("%.*s", width, line)
	}
	return lines
}

func (v *view) header(width int) string {
	if v.pollErr != nil {
		return output.Printable(v.pollErr.Error())
	}
	left, right := "waiting for the broker", "every "+v.Interval.String()
	if s, c := v.last, v.counts; s != nil {
		left = fmt.Sprintf("kaasd %s  up %s  %s, %d muted  %d of %s throttled",
			output.Printable(s.status.Version), formatUptime(s.quotas.AsOf.Sub(s.status.Started)),
			output.Count(c.Connections, "connection", "connections"), c.Muted, c.Throttled, output.Count(c.Entities, "entity", "entities"))
	}
	if v.paused {
		right = "paused"
	}
	return left + strings.Repeat(" ", max(width-utf8.RuneCountInString(left)-len(right), 2)) + right
}

// formatUptime uses the two largest units: 2d4h, 3h12m, 1m5s.
func formatUptime(d time.Duration) string {
	switch {
	case d >= 24*time.Hour:
		return fmt.Sprintf("%dd%dh", d/(24*time.Hour), d/time.Hour%24)
	case d >= time.Hour:
		return fmt.Sprintf("%dh%dm", d/time.Hour, d/time.Minute%60)
	}
	return d.Truncate(time.Second).String()
}

func (v *view) footer() string {
	if v.editing {
		return "filter: " + output.Printable(v.filter) + "_   Enter apply   Esc clear"
	}
	pause, filter := "p pause", "/ filter"
	if v.paused {
		pause = "p resume"
	}
	if v.filter != "" {
		filter += ": " + output.Printable(v.filter)
	}
	return "s sort: " + v.Sort + "   " + filter + "   " + pause + "   q quit"
}
