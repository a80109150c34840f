package report

import (
	"cmp"
	"slices"
	"time"

	"kaasd/internal/quota/usage"
)

// MergePeaks returns the peaks that a limit must allow: their sum if the brokers share it,
// and otherwise the highest.
func MergePeaks(parts []usage.Peaks, clusterWide bool) usage.Peaks {
	mergeOne := func(copies []usage.Peak) usage.Peak { return foldPeaks(copies, !clusterWide) }
	merge := func(list func(usage.Peaks) []usage.Peak) []usage.Peak {
		peaks := MergeBy(Each(parts, list), func(p usage.Peak) string { return p.Name }, mergeOne)
		slices.SortFunc(peaks, func(a, b usage.Peak) int { return cmp.Compare(a.Name, b.Name) })
		return peaks
	}
	// A broker that has joined lately shortens nothing, because the others have served its clients until then.
	longest := slices.MaxFunc(parts, func(a, b usage.Peaks) int { return cmp.Compare(a.MeasuredSeconds, b.MeasuredSeconds) })
	return usage.Peaks{
		Since: longest.Since, MeasuredSeconds: longest.MeasuredSeconds,
		Incomplete:   slices.ContainsFunc(parts, func(p usage.Peaks) bool { return p.Incomplete }),
		BurstSeconds: slices.Min(Each(parts, func(p usage.Peaks) float64 { return p.BurstSeconds })),
		Total:        mergeOne(Each(parts, func(p usage.Peaks) usage.Peak { return p.Total })),
		Users:        merge(func(p usage.Peaks) []usage.Peak { return p.Users }),
		ClientIDs:    merge(func(p usage.Peaks) []usage.Peak { return p.ClientIDs }),
		Applications: merge(func(p usage.Peaks) []usage.Peak { return p.Applications }),
	}
}

// SumPeaks returns the most that the owners of the peaks can have reached together.
func SumPeaks(peaks []usage.Peak) usage.Peak { return foldPeaks(peaks, false) }

func foldPeaks(peaks []usage.Peak, separate bool) (result usage.Peak) {
	for _, p := range peaks {
		result = combinePeaks(p, result, separate)
	}
	return result
}

// combinePeaks adds the rates of o to p or, with separate limits, takes the higher ones.
func combinePeaks(p, o usage.Peak, separate bool) usage.Peak {
	later := func(a, b time.Time) time.Time { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }
	limited := func(a, b usage.Limited) usage.Limited {
		return usage.Limited{
			ThrottledSeconds: max(a.ThrottledSeconds, b.ThrottledSeconds), ExcessBytes: a.ExcessBytes + b.ExcessBytes,
			LastThrottledAt: later(a.LastThrottledAt, b.LastThrottledAt), LastExcessAt: later(a.LastExcessAt, b.LastExcessAt),
		}
	}
	p.Produce = combine(p.Produce, o.Produce, separate)
	p.Fetch = combine(p.Fetch, o.Fetch, separate)
	p.ProduceSecond = combine(p.ProduceSecond, o.ProduceSecond, separate)
	p.FetchSecond = combine(p.FetchSecond, o.FetchSecond, separate)
	p.Throttled = p.Throttled || o.Throttled
	p.ProduceLimited = limited(p.ProduceLimited, o.ProduceLimited)
	p.FetchLimited = limited(p.FetchLimited, o.FetchLimited)
	p.LastActiveAt = later(p.LastActiveAt, o.LastActiveAt)
	return p
}
