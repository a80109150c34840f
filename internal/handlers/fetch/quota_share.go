package fetch

import (
	"time"

	"kaasd/internal/group/share"
	"kaasd/internal/quota/bucket"
)

// acquire reserves quota for found bytes and then locks the records that it covers. It
// reports whether the fetch has records or is throttled.
func (f *shareFetchCall) acquire(found int, atEnd bool) (done bool, err error) {
	c, overhead := f.c, responseOverhead+len(f.acks)*partitionOverhead
	if !c.TakeGrant(found+overhead, atEnd) {
		return true, nil
	}
	f.cut = c.GrantedBytes() < found+overhead
	left := share.Limits{Records: int64(f.req.MaxRecords), Strict: f.req.ShareAcquireMode == acquireRecords,
		RangeSize: int64(f.req.BatchSize), Bytes: min(c.GrantedBytes()-overhead, f.maxBytes()), AtLeast1: true}
	for i := range f.partitions {
		p := &f.partitions[i]
		f.cut = f.cut || p.skipped
		if p.scan == nil {
			continue
		}
		p.short = left.Bytes < p.scan.Bytes
		a, err := f.acquireOne(p, left)
		if err != nil {
			return false, err
		}
		if a.Records > 0 {
			p.acquired, p.records = a.Ranges, p.records.Narrow(a.Skip, a.Size)
			left.Records, left.Bytes, left.AtLeast1 = left.Records-a.Records, left.Bytes-a.Size, false
			done = true
		}
	}
	if t, all := f.skipTopicsInDebt(); all {
		c.AddThrottle(t)
		done = true
	}
	return done, nil
}

// acquireOne locks records within the balance of the topic's rules, and charges those.
func (f *shareFetchCall) acquireOne(p *sharePartition, limits share.Limits) (a share.Acquired, err error) {
	want := max(0, min(p.scan.Bytes, limits.Bytes))
	limits.Bytes = 0
	f.c.Quotas().FetchTopic(p.name, want, f.c.FetchTime, func(granted int) int {
		limits.Bytes = granted
		a, err = f.session.Acquire(f.c.GroupContext(), time.Now(), p.Key, p.scan, limits)
		return a.Size
	})
	f.cut = f.cut || limits.Bytes < want
	return a, err
}

func (f *shareFetchCall) skipTopicsInDebt() (shortest bucket.Throttle, all bool) {
	return skipTopicsInDebt(f.c, len(f.partitions), func(i int) (string, *bool) {
		return f.partitions[i].name, &f.partitions[i].skipped
	})
}
