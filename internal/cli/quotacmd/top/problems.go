package top

import (
	"cmp"
	"fmt"
	"slices"

	"kaasd/internal/cli/output"
	"kaasd/internal/limit/turns"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

// maxProblems bounds the rejected applications and the bottlenecks above the tables.
const maxProblems = 3

// RejectedRow is an application that was rejected within the last minute.
type RejectedRow struct {
	User        string          `json:"user"`
	Application string          `json:"application"`
	Rejection   usage.Rejection `json:"rejection"`
}

func rejectedRows(applications []report.ClientUsage) (rows []RejectedRow) {
	for _, c := range applications {
		if c.Rejected != nil {
			rows = append(rows, RejectedRow{c.User, c.Application, *c.Rejected})
		}
	}
	return rows
}

// faultLines has the verdict, if something is wrong with the brokers.
func (r Report) faultLines() (lines []string) {
	for _, line := range r.Health.Lines() {
		lines = append(lines, output.Printable(line))
	}
	return lines
}

// problemLines says who is rejected, who uses up a shared limit, and what helps against a wait for syncs.
func (r Report) problemLines() (lines []string) {
	for _, row := range r.Rejected[:min(len(r.Rejected), maxProblems)] {
		reason := cmp.Or(row.Rejection.Message, row.Rejection.Error)
		lines = append(lines, fmt.Sprintf("%s is rejected: %s", applicationName(row.User, row.Application), output.Printable(reason)))
		if denied := row.Rejection.Denied; denied != nil {
			for _, command := range denied.Commands {
				lines = append(lines, "  "+output.Printable(command))
			}
		}
	}
	for _, b := range r.Bottlenecks[:min(len(r.Bottlenecks), maxProblems)] {
		h := b.Heaviest
		line := fmt.Sprintf("%s uses %s of %s (%s)",
			applicationName(h.User, h.Application), formatPercent(h.Share), limitName(b.Limit), formatLimit(b.Limit))
		if h.Command == "" {
			lines = append(lines, line)
			continue
		}
		lines = append(lines, line+". To limit it:", "  "+output.Printable(h.Command))
	}
	waitsForSync := slices.ContainsFunc(r.Clients, func(c Row) bool { return c.Waiting.NeedsSyncRemedy(c.clientThrottled) })
	if waitsForSync && !r.Health.IsBad() {
		lines = append(lines, "sync: "+turns.SyncRemedy(r.Status.Clustered))
	}
	return lines
}

func applicationName(user, application string) string {
	return output.Printable(cmp.Or(application, `""`) + " of " + user)
}

func limitName(l report.AppliedLimit) string {
	switch {
	case l.Scope == report.ScopeQuota:
		return fmt.Sprintf("its user's %s quota", l.Quota)
	case l.Scope == report.ScopeBroker:
		return fmt.Sprintf("its tenant's %s share of the broker total", l.Quota)
	case l.Scope == report.ScopeTopic:
		return fmt.Sprintf("the %s limit of topic rule %s", l.Quota, output.Printable(l.Name))
	case l.Source == report.SourceOverride:
		return fmt.Sprintf("the %s limit of tenant %s", l.Quota, output.Printable(l.Name))
	}
	return fmt.Sprintf("the %s limit of pool %s", l.Quota, output.Printable(l.Name))
}

// wrap breaks lines at width. The screen would cut them, and a cut command has another effect.
func wrap(lines []string, width int) (wrapped []string) {
	for _, line := range lines {
		for part := range slices.Chunk([]rune(line), max(width, 1)) {
			wrapped = append(wrapped, string(part))
		}
	}
	return wrapped
}

// joinSections puts an empty line between the sections that have lines.
func joinSections(sections ...[]string) (lines []string) {
	for _, section := range sections {
		if len(lines) > 0 && len(section) > 0 {
			lines = append(lines, "")
		}
		lines = append(lines, section...)
	}
	return lines
}
