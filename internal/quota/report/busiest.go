package report

import (
	"cmp"
	"slices"
)

// KeepBusiest moves limit of the sorted rows to the front, in their order, and returns them. It gives a quarter of
// the places, and at least one, to the highest rates. A client without a limit has no utilization, so an order by use
// alone would cut off the very client that floods.
func KeepBusiest[T any](rows []T, limit int, rate func(T) float64) []T {
	if len(rows) <= limit {
		return rows
	}
	var active []int
	for i, row := range rows {
		if rate(row) > 0 {
			active = append(active, i)
		}
	}
	slices.SortStableFunc(active, func(i, j int) int { return cmp.Compare(rate(rows[j]), rate(rows[i])) })
	busiest := active[:min(len(active), (limit+3)/4)]
	slices.Sort(busiest)

	free := limit - len(busiest)
	kept := 0
	for i := range rows {
		if _, isBusy := slices.BinarySearch(busiest, i); !isBusy {
			if free == 0 {
				continue
			}
			free--
		}
		rows[kept], rows[i] = rows[i], rows[kept]
		kept++
	}
	return rows[:kept]
}
