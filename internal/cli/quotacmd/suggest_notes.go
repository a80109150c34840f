package quotacmd

import (
	"slices"
	"strconv"

	"kaasd/internal/cli/output"
	"kaasd/internal/quota/peaks"
)

const skippedBound = "skipped, because an enforced quota binds them already (see kaasd quota resolve --user NAME)"

// demandNotes collects the names whose suggestions are less sure than the others.
type demandNotes struct{ short, throttled, skipped []string }

func (n *demandNotes) add(p peaks.Peak) {
	name := strconv.Quote(p.Name)
	if p.ProduceDemand.Short || p.FetchDemand.Short {
		n.short = append(n.short, name)
	}
	if p.ProduceDemand.Throttled || p.FetchDemand.Throttled {
		n.throttled = append(n.throttled, name)
	}
	days := slices.Concat(p.ProduceDemand.SkippedDays, p.FetchDemand.SkippedDays)
	if slices.Sort(days); len(days) > 0 {
		n.skipped = append(n.skipped, name+" ("+output.Some(slices.Compact(days))+")")
	}
}

func (n *demandNotes) lines() (lines []string) {
	add := func(what string, names []string) {
		if len(names) > 0 {
			lines = append(lines, what+": "+output.Some(names))
		}
	}
	add("the measurement is short, under five minutes, so the peak is that of one second", n.short)
	add("throttled while measured, so the peak may not show the real demand", n.throttled)
	add("days with a throttle are left out", n.skipped)
	return lines
}
