// Package quota tests client quotas on a cluster of real brokers, with both values of
// quota.scope. The tests need the build tag e2e.
package quota
