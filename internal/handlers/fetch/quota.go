package fetch

// Estimated bytes of a response without its records. Package request corrects the
// estimate when the response is encoded.
const (
	responseOverhead  = 32
	partitionOverhead = 40
)

// reserveQuota reserves fetch quota and trims the records to the granted size. If the
// client is in debt, it drops the records and returns false.
func (f *fetchCall) reserveQuota() bool {
	overhead := responseOverhead + len(f.partitions)*partitionOverhead
	if !f.c.TakeGrant(f.found+overhead, !f.hasBacklog()) {
		f.release()
		return false
	}
	limit := max(0, f.c.GrantedBytes()-overhead)
	f.cut = limit < f.found || f.capped && f.anyShort()
	// Topic rules are applied later, and only to the partitions that were read. If they may cut the
	// response, the partitions whose turn it is must be among those.
	ruleMayCut := f.turns.wasCut && f.c.Quotas().HasFetchTopicLimits() && f.anyShort()
	if f.cut || ruleMayCut {
		f.readByTurn(min(limit, f.maxBytes))
	}
	return true
}
