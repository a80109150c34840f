package quota

import (
	"slices"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// topicIndex finds the limits of a topic in one direction without allocating. Each
// entry lists all rules that cover it, broadest first. It is immutable.
type topicIndex struct {
	exact, prefixes map[string][]*sharedLimit
	lengths         []int // of the prefixes, ascending
	byBucket        map[*bucket.Bucket]*sharedLimit
}

// newTopicIndex returns nil if no rule limits direction k.
func newTopicIndex(rules []topicRule, k model.Kind) *topicIndex {
	rules = slices.DeleteFunc(slices.Clone(rules), func(r topicRule) bool { return !r.limits[k].isLimited() })
	if len(rules) == 0 {
		return nil
	}
	slices.SortFunc(rules, func(a, b topicRule) int { return len(a.Name) - len(b.Name) })
	x := &topicIndex{exact: map[string][]*sharedLimit{}, prefixes: map[string][]*sharedLimit{}, byBucket: map[*bucket.Bucket]*sharedLimit{}}
	for _, r := range rules {
		x.byBucket[r.limits[k].bucket] = r.limits[k]
		if prefix, isPrefix := r.Name.Prefix(); isPrefix {
			x.prefixes[prefix] = append(slices.Clip(x.find(prefix)), r.limits[k])
			x.lengths = slices.Compact(append(x.lengths, len(prefix)))
		}
	}
	for _, r := range rules {
		if name, isPrefix := r.Name.Prefix(); !isPrefix {
			x.exact[name] = append(slices.Clip(x.find(name)), r.limits[k])
		}
	}
	return x
}

// find returns the limits that apply to a topic. x may be nil.
func (x *topicIndex) find(topic string) []*sharedLimit {
	if x == nil {
		return nil
	}
	if limits, ok := x.exact[topic]; ok {
		return limits
	}
	for _, n := range slices.Backward(x.lengths) {
		if limits, ok := x.prefixes[topic[:min(n, len(topic))]]; ok {
			return limits
		}
	}
	return nil
}
