//go:build e2e

package cluster

import (
	"slices"
	"time"
)

// The targets for the quiet team.
const (
	usualQuietP99 = 100 * time.Millisecond // in 95% of the periods, with fast commits
	worstQuietP99 = time.Second
	worstOldRead  = time.Second
)

// The host of a virtual machine can take its cores away for seconds, which stalls brokers, stores
// and clients alike. A period does not count if the host took this much of it, or of the one before.
const maxStolenPercent = 20

type quietPeriod struct {
	p99       time.Duration
	disturbed bool // by the host
}

func (r *neighborsRun) checkTargets(periods []quietPeriod, reads []time.Duration) {
	if slices.Max(reads) >= worstOldRead {
		r.t.Errorf("got reads of %v beside the replays, want each below %v", reads, worstOldRead)
	}
	var all, counted []time.Duration
	for _, p := range periods {
		all = append(all, p.p99)
		if !p.disturbed {
			counted = append(counted, p.p99)
		}
	}
	r.summarize("outside the restart", all)
	if len(counted) < len(all)*3/4 {
		r.t.Errorf("the host disturbed %d of %d periods, want at most a quarter (use a quieter machine)", len(all)-len(counted), len(all))
		return
	}
	usual, worst := r.summarize("that the host did not disturb", counted)
	if r.fastCommits && usual >= usualQuietP99 {
		r.t.Errorf("got a p99 of up to %v in 95%% of the periods, want below %v", usual, usualQuietP99)
	}
	if worst >= worstQuietP99 {
		r.t.Errorf("got a p99 of %v in the worst period, want below %v", worst, worstQuietP99)
	}
}

// summarize logs the p99s of some periods, and returns their 95th percentile and the worst.
func (r *neighborsRun) summarize(which string, p99s []time.Duration) (usual, worst time.Duration) {
	slices.Sort(p99s)
	usual, worst = percentileOf(p99s, 95), percentileOf(p99s, 100)
	below, _ := slices.BinarySearch(p99s, usualQuietP99)
	r.t.Logf("the quiet team's p99 in %d periods %s: median %v, 95th percentile %v, worst %v; %d are below %v",
		len(p99s), which, percentileOf(p99s, 50), usual, worst, below, usualQuietP99)
	return usual, worst
}
