package top

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/output"
	"kaasd/internal/input/bytesize"
	"kaasd/internal/input/duration"
	"kaasd/internal/quota/report"
)

// A table lists its columns. Those in optional appear only if a row has a value.
type table struct{ columns, optional string }

// The first column holds the quota key, and its header names the table.
var (
	quotaTable  = table{"QUOTA USER CLIENT-ID IP LIMIT RATE USE THROTTLED TOTAL LAST REQ/S MUTED", "IP"}
	clientTable = table{
		"USAGE USER CLIENT-ID IDS POOL LIMIT RATE USE OBSERVED EXCESS THROTTLED BY WAITING TOTAL LAST MUTED",
		"IDS POOL OBSERVED EXCESS BY WAITING",
	}
	sharedTable = table{"SHARED NAME LIMIT SHARE RATE USE EXCESS THROTTLED TOTAL LAST MUTED", "SHARE EXCESS"}
)

// cells returns the values that r has, by column.
func (r Row) cells(now time.Time) map[string]string {
	names := r.names()
	cells := map[string]string{
		"USER": names[0], "CLIENT-ID": names[1], "IP": names[2], "POOL": r.Pool, "NAME": strings.TrimSpace(r.Scope + " " + r.Name),
		"LIMIT": "none", "RATE": formatRate(r.Quota, r.Rate),
		"THROTTLED": formatPercent(r.ThrottledShare), "TOTAL": fmt.Sprint(r.ThrottledRequests), "MUTED": fmt.Sprint(r.Muted),
	}
	if r.Stored {
		cells["NAME"] = "tenant " + r.Name
	}
	if r.ThrottledShare > 0 {
		cells["BY"] = cells["NAME"]
	}
	if w := r.Waiting; w.Share > 0 {
		cells["WAITING"] = formatPercent(w.Share) + " " + w.What()
	}
	if r.unmeasured {
		cells["LIMIT"], cells["RATE"] = "", ""
	}
	if r.Limit != nil {
		cells["LIMIT"] = formatLimit(report.AppliedLimit{Quota: r.Quota, Scope: r.Scope, Limit: *r.Limit})
		cells["USE"] = formatPercent(r.Use)
	}
	if r.Observed != nil {
		cells["OBSERVED"] = formatLimit(*r.Observed)
	}
	if r.Each && r.Limit != nil {
		cells["LIMIT"] += " each"
	}
	if r.Clients > 1 {
		cells["IDS"] = strconv.Itoa(r.Clients)
	}
	if r.Share > 0 {
		cells["SHARE"] = formatRate(r.Quota, r.Share)
	}
	if r.Mode == "observe" && r.Quota != clientquota.Request.Short || r.Excess > 0 || r.Observed != nil {
		cells["EXCESS"] = formatRate(r.Quota, r.Excess)
	}
	if r.LastThrottledAt != nil {
		cells["LAST"] = duration.Approx(max(now.Sub(*r.LastThrottledAt), 0))
	}
	if r.Deltas != nil && r.Quota != clientquota.Request.Short { // its count includes the requests of the other rows
		cells["REQ/S"] = strconv.FormatFloat(round(r.Requests), 'f', -1, 64)
	}
	return cells
}

// lines formats a header and the rows, within width characters if possible.
func (t table) lines(rows []Row, now time.Time, width int) []string {
	var g grid
	for header := range strings.FieldsSeq(t.columns) {
		g = append(g, []string{header})
	}
	for _, r := range rows {
		cells := r.cells(now)
		cells[g[0][0]] = r.Quota
		for i, column := range g {
			g[i] = append(column, output.Printable(cmp.Or(cells[column[0]], "-")))
		}
	}
	g = slices.DeleteFunc(g, func(column []string) bool {
		return isEmpty(column) && slices.Contains(strings.Fields(t.optional), column[0])
	})
	return g.fit(width).lines()
}

// grid is a list of columns, each starting with its header.
type grid [][]string

func isEmpty(column []string) bool {
	return !slices.ContainsFunc(column[1:], func(cell string) bool { return cell != "-" })
}

// fit gives up the least important information until the grid is narrow enough.
func (g grid) fit(width int) grid {
	if g.width() > width {
		g = slices.DeleteFunc(g, isEmpty)
	}
	for _, step := range []struct {
		drop      string
		nameWidth int
	}{{"REQ/S", 20}, {"TOTAL", 16}, {"SHARE", 16}, {"LAST", 16}, {"POOL", 16}, {"USE", 9}, {"MUTED", 9}, {"LIMIT", 4}} {
		if g.width() > width {
			g = slices.DeleteFunc(g, func(column []string) bool { return column[0] == step.drop })
		}
		for _, column := range g {
			if excess := g.width() - width; excess > 0 && slices.Contains([]string{"USER", "CLIENT-ID", "IP", "POOL", "NAME"}, column[0]) {
				shorten(column[1:], max(columnWidth(column)-excess, step.nameWidth, len(column[0])))
			}
		}
	}
	return g
}

// shorten removes the middle of long names, which often differ only in a suffix.
func shorten(names []string, width int) {
	for i, name := range names {
		if r := []rune(name); len(r) > width {
			tail := width / 3
			names[i] = string(r[:width-tail-1]) + "~" + string(r[len(r)-tail:])
		}
	}
}

func columnWidth(column []string) (width int) {
	for _, cell := range column {
		width = max(width, utf8.RuneCountInString(cell))
	}
	return width
}

func (g grid) width() int {
	width := 2 * (len(g) - 1)
	for _, column := range g {
		width += columnWidth(column)
	}
	return width
}

func (g grid) lines() []string {
	rows := make([][]string, len(g[0]))
	for _, column := range g {
		for i, cell := range column {
			rows[i] = append(rows[i], cell)
		}
	}
	var b strings.Builder
	output.Table(&b, "", rows)
	return strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
}

// round keeps one decimal below 10 and none above.
func round(v float64) float64 {
	if v < 10 {
		return math.Round(10*v) / 10
	}
	return math.Round(v)
}

func formatPercent(ratio float64) string { return fmt.Sprintf("%.0f%%", 100*ratio) }

func isByteRate(key string) bool {
	return key == clientquota.Produce.Short || key == clientquota.Fetch.Short
}

func formatRate(key string, rate float64) string {
	if isByteRate(key) {
		return bytesize.Approx(rate) + "/s"
	}
	return clientquota.Format(key, round(rate))
}

func formatLimit(l report.AppliedLimit) string {
	if l.Scope == scopeBroker { // a share is not a round number
		return formatRate(l.Quota, l.Limit)
	}
	return clientquota.Format(l.Quota, l.Limit)
}
