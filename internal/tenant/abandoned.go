package tenant

// WaitCause is what a Produce request was waiting for when its client left.
type WaitCause uint8

// The limits and stores that a request can wait for.
const (
	ForQuota WaitCause = iota
	ForTenantLimit
	ForTopicRule
	ForBrokerTotal
	ForDisk
	ForUploads
	ForMemory
	numWaitCauses
)

// String returns the value of the metric label waited_for.
func (c WaitCause) String() string {
	return [numWaitCauses]string{"quota", "tenant", "topic", "broker", "disk", "uploads", "memory"}[c]
}

// CountAbandoned counts a request of the tenant of h that was discarded because its client had left.
func (h *Holding) CountAbandoned(c WaitCause) {
	if h != nil {
		h.account.Load().abandoned[c].Add(1)
	}
}
