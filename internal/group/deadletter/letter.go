package deadletter

import (
	"strconv"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/group/share"
)

const headerPrefix = "__dlq.errors."

// messages has Kafka's text for each cause.
var messages = map[share.Cause]string{
	share.Rejected:     "Offset rejected by client.",
	share.LimitReached: "Offset delivery count exceeded the threshold.",
}

// letter is a failure that is about to be written.
type letter struct {
	share.Failure
	original record.Raw // empty unless the letter has a copy
}

// letterBytes returns about the size of a letter without a copy.
func (r Route) letterBytes() int { return 200 + len(r.LocalGroup) + len(r.LocalSource) }

func (r Route) encode(letters []letter, now time.Time) record.Batch {
	number := func(n int64) []byte { return strconv.AppendInt(nil, n, 10) }
	b := record.NewBuilder(record.None)
	for _, l := range letters {
		headers := []record.Header{
			{Key: headerPrefix + "topic", Value: []byte(r.LocalSource)},
			{Key: headerPrefix + "partition", Value: number(int64(r.Source.Partition))},
			{Key: headerPrefix + "offset", Value: number(l.Offset)},
			{Key: headerPrefix + "group", Value: []byte(r.LocalGroup)},
			{Key: headerPrefix + "delivery.count", Value: number(int64(l.Deliveries))},
			{Key: headerPrefix + "message", Value: []byte(messages[l.Cause])},
		}
		if len(l.original) == 0 {
			b.Add(now.UnixMilli(), nil, nil, headers...)
		} else {
			b.AddCopy(now.UnixMilli(), l.original, headers, headerPrefix)
		}
	}
	return b.Batch()
}
