package top

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"kaasd/internal/cli/output"
	"kaasd/internal/input/duration"
	"kaasd/internal/quota/report"
)

// Lines formats the problems and the tables that have rows, within width characters if possible.
func (r Report) Lines(width int) []string {
	r.dropRepeatedQuotas()
	return joinSections(r.faultLines(), r.problemLines(), r.tableLines(width))
}

// dropRepeatedQuotas removes each row of QUOTA that only repeats one row of USAGE. The quota of several rows stays,
// because it is their sum.
func (r *Report) dropRepeatedQuotas() {
	covers := func(entity, client *string) bool { return entity == nil || *entity == *client }
	r.Rows = slices.DeleteFunc(slices.Clone(r.Rows), func(q Row) bool {
		if q.IP != nil || q.Limit == nil {
			return false
		}
		var charged []Row
		for _, c := range r.Clients {
			if c.Quota == q.Quota && covers(q.User, c.User) && covers(q.ClientID, c.ClientID) {
				charged = append(charged, c)
			}
		}
		if len(charged) != 1 {
			return false
		}
		c := charged[0]
		return c.Scope == report.ScopeQuota && c.Limit != nil && *c.Limit == *q.Limit
	})
}

func (r Report) tableLines(width int) []string {
	var sections [][]string
	tables := []table{clientTable, sharedTable, quotaTable}
	for i, rows := range [][]Row{r.Clients, r.Shared, r.Rows} {
		if len(rows) > 0 {
			sections = append(sections, tables[i].lines(rows, r.AsOf, width))
		}
	}
	if len(r.Tenants) > 0 {
		sections = append(sections, tenantLines(r.Tenants, width))
	}
	return joinSections(sections...)
}

// fitHeight removes rows from the longest tables until tableLines returns at most height lines.
func (r *Report) fitHeight(height int, o Options) {
	r.Tenants = r.Tenants[:min(len(r.Tenants), height/4)]
	if len(r.Tenants) > 0 {
		height -= len(r.Tenants) + 2
	}
	for tables := []*[]Row{&r.Shared, &r.Rows, &r.Clients}; ; {
		lines := -1
		for _, rows := range tables {
			if len(*rows) > 0 {
				lines += len(*rows) + 2 // with the header and a separator
			}
		}
		if lines <= height {
			return
		}
		longest := slices.MaxFunc(tables, func(x, y *[]Row) int { return len(*x) - len(*y) })
		*longest = o.shorten(*longest, len(*longest)-1)
	}
}

// render returns max(height, 3) lines of at most width characters.
func (v *view) render(width, height int) []string {
	lines := make([]string, max(height, 3))
	if v.last != nil {
		report := v.report()
		notes := wrap(report.faultLines(), width)
		for _, w := range report.Warnings() {
			notes = append(notes, "warning: "+output.Printable(w))
		}
		if problems := wrap(report.problemLines(), width); len(problems) > 0 && len(problems) <= len(lines)/2 {
			notes = slices.Concat(notes, problems, []string{""})
		}
		report.dropRepeatedQuotas()
		report.fitHeight(max(len(lines)-2-len(notes), 0), v.Options)
		copy(lines[1:], append(notes, report.tableLines(width)...))
	}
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
	parts, right := []string{"waiting for the broker"}, "every "+v.Interval.String()
	if s, c := v.last, v.counts; s != nil {
		parts = []string{ // least important first
			"kaasd " + output.Printable(s.status.Version),
			"up " + duration.Approx(s.quotas.AsOf.Sub(s.status.Started)),
			fmt.Sprintf("%s, %d muted", output.Count(c.Connections, "connection", "connections"), c.Muted),
			fmt.Sprintf("%d of %s throttled", c.Throttled, output.Count(c.Entities, "entity", "entities")),
		}
		if u := s.usage.Summary; u.Clients > 0 { // includes throttling by shared limits
			parts[2] = output.Count(c.Connections, "connection", "connections")
			parts[3] = fmt.Sprintf("%d of %s throttled", u.ThrottledClients, output.Count(u.Clients, "client", "clients"))
		}
		if b := s.usage.Brokers; b != nil {
			parts = append(parts, fmt.Sprintf("on brokers %v", b.Included))
		} else if s.status.QuotaScope != "" {
			parts = append(parts, fmt.Sprintf("on broker %d", s.status.NodeID))
		}
	}
	if v.paused {
		right = "paused"
	}
	for len(parts) > 1 && len(strings.Join(parts, "  "))+2+len(right) > width {
		parts = parts[1:]
	}
	left := strings.Join(parts, "  ")
	return left + strings.Repeat(" ", max(width-utf8.RuneCountInString(left)-len(right), 2)) + right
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
