package fetchsession

import (
	"math"
	"slices"
)

// entries are the partitions of a session, sorted by key. A map would add half to the size of a
// session, and could not list its topics.
type entries []*entry

func (list entries) search(k *Key) (at int, found bool) {
	low, high := 0, len(list)
	for low < high {
		middle := (low + high) / 2
		if list[middle].compare(k) < 0 {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low, low < len(list) && list[low].Key == *k
}

// insert sorts added and merges it in. It moves each entry at most once.
func (list entries) insert(added []*entry) entries {
	slices.SortFunc(added, func(a, b *entry) int { return a.compare(&b.Key) })
	end := len(list) // of the entries that have not moved yet
	list = append(list, added...)
	for i, e := range slices.Backward(added) {
		at, _ := list[:end].search(&e.Key)
		copy(list[at+i+1:], list[at:end])
		list[at+i] = e
		end = at
	}
	return list
}

// remove deletes the entries at distinct indexes. It moves each entry at most once.
func (list entries) remove(indexes []int) entries {
	slices.Sort(indexes)
	for i, at := range indexes {
		end := len(list)
		if i+1 < len(indexes) {
			end = indexes[i+1]
		}
		copy(list[at-i:], list[at+1:end])
	}
	return slices.Delete(list, len(list)-len(indexes), len(list))
}

// afterTopic returns the entries that follow the topic of the first one.
func (list entries) afterTopic() entries {
	last := list[0].Key
	last.Index = math.MaxInt32
	at, found := list.search(&last)
	if found {
		at++
	}
	return list[at:]
}

// shrink frees the spare capacity of a list that was much longer, which no budget counts.
func shrink(list []*entry) []*entry {
	if cap(list) <= 2*len(list)+16 {
		return list
	}
	return append([]*entry(nil), list...)
}
