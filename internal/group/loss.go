package group

import "time"

// lossHold is how long a loss stays visible after a commit has passed it. It exceeds the usual
// scrape intervals, and ends before the next retention check, so that the next loss is a new rise.
const lossHold = 3 * time.Minute

// recentLoss is the largest number of deleted unread records that a recent commit to a topic has found.
//
// A slow consumer skips ahead and commits within seconds of each retention check. If the interval
// of those checks is a multiple of the scrape interval, every scrape could miss those seconds.
type recentLoss struct {
	records int64
	until   int64 // in Unix ms
}

func (l recentLoss) at(now time.Time) int64 {
	if now.UnixMilli() >= l.until {
		return 0
	}
	return l.records
}

// noteLosses remembers how far the offsets that a commit is about to replace are behind their logs.
func (o *offsets) noteLosses(now time.Time, topics []Topic) {
	for _, next := range topics {
		t := o.byID[next.ID]
		if t == nil {
			continue
		}
		var records int64
		for _, p := range next.Partitions {
			if last, ok := t.partitions[p.Partition]; ok {
				records += last.deletedBefore(p.LogStart)
			}
		}
		if records > t.loss.at(now) {
			t.loss = recentLoss{records: records, until: now.Add(lossHold).UnixMilli()}
		}
	}
}

// deletedBefore returns the number of offsets from c to the start of its log.
func (c Committed) deletedBefore(logStart int64) int64 {
	if c.Offset < 0 { // clients commit -1 for no offset
		return 0
	}
	return max(logStart-c.Offset, 0)
}

// markLogStarts sets Partition.LogStart. It can load a log, so no group may be locked.
func (o *Options) markLogStarts(topics []Topic) {
	offsetsOf := o.LogOffsets
	if offsetsOf == nil && o.Metrics != nil {
		offsetsOf = o.Metrics.offsetsOf // in a cluster, a commit does not wait for other brokers
	}
	if offsetsOf == nil {
		return
	}
	for id, p := range partitionsOf(topics) {
		if log, ok := offsetsOf(id, p.Partition); ok {
			p.LogStart = log.Start
		}
	}
}
