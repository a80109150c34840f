// Package quotaapi serves DescribeClientQuotas and AlterClientQuotas (keys 48 and 49, KIP-546).
// It authorizes the requests, converts them for package quota, and writes each change to the
// audit log. Package quota validates, stores and applies the changes. Packages request, produce
// and fetch charge the quotas.
package quotaapi
