package app

import (
	"fmt"
	"math"
	"strconv"

	"kaasd/internal/cli/clientquota"
	"kaasd/internal/input/bytesize"
	"kaasd/internal/limit/turns"
	"kaasd/internal/tenant/stored"
)

// FormatLimit formats a limit, or returns absent if it is nil.
func FormatLimit(key string, limit *float64, absent string) string {
	if limit == nil {
		return absent
	}
	return clientquota.Format(key, *limit)
}

// LimitCell returns the table cell for one key of a quota.
func LimitCell(k clientquota.Key, values clientquota.Values) string {
	return FormatLimit(k.Name, values.Get(k.Name), "-")
}

// These belong to the HTTP endpoint that says which quotas apply to a client.
const (
	ResolvePath    = "/v1/quotas/resolve"
	SourceBase     = "base"
	SourceOverride = "override"
	SourceLegend   = "base is from the credentials file; override is set through the Kafka API"
)

// FormatRate formats bytes per second, or the percentage of the quota "request".
func FormatRate(quota string, rate float64) string {
	if quota == "request" {
		return strconv.FormatFloat(math.Round(100*rate)/100, 'f', -1, 64) + "%" // a limit can be below 1%
	}
	return bytesize.Approx(rate) + "/s"
}

// FormatShare formats a fraction as a whole percentage.
func FormatShare(share float64) string {
	if share < 0.01 {
		return "<1%"
	}
	return fmt.Sprintf("%.0f%%", 100*share)
}

// DescribeThrottle names the limit that has throttled a client.
func DescribeThrottle(by stored.ThrottledBy) string {
	var text string
	switch by.Scope {
	case stored.ScopeTenant:
		text = "the tenant's " + by.Quota + " limit"
	case stored.ScopePool:
		text = "a pool's " + by.Quota + " limit"
	case stored.ScopeBroker:
		text = "the tenant's " + by.Quota + " share of the broker total"
	case stored.ScopeTopic:
		text = "a topic's " + by.Quota + " limit"
	default:
		text = "a " + by.Quota + " quota"
	}
	if by.Limit > 0 && by.Scope == stored.ScopeBroker { // a share is not a round number
		text += " of " + FormatRate(by.Quota, by.Limit)
	} else if by.Limit > 0 {
		text += " of " + clientquota.Format(by.Quota, by.Limit)
	}
	if by.Level != "" {
		text += " (" + by.Level + ")"
	}
	return text
}

// DescribeWait says what a client waits for, as in "waiting 80% for the broker's disk".
func DescribeWait(w turns.Waiting) string {
	if w.IsForSync() {
		return "waiting " + FormatShare(w.Share) + " for sync"
	}
	return "waiting " + FormatShare(w.Share) + " for the broker's " + w.What()
}
