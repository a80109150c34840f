package limit

// TenantPart returns how many bytes of a budget for ACLs, credentials or quotas one stored
// tenant may fill by itself, if all others hold others. That is a sixteenth, and less once they
// hold half. However many tenants there are, the last quarter stays free for the operator.
func TenantPart(budget, others int64) int64 {
	left := max(budget/4*3-others, 0)
	return min(budget/16, left/4)
}
