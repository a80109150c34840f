package fetch

// Estimated bytes of a response without its records. settleGrant corrects the estimate.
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
	// Topic rules cut later, and can only choose among the partitions that were read.
	ruleMayCut := f.turns.wasCut && f.c.Quotas().HasFetchTopicLimits() && f.anyShort()
	if f.cut || ruleMayCut {
		f.readByTurn(min(limit, f.maxBytes))
	}
	return true
}
