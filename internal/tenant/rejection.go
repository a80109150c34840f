package tenant

import (
	"fmt"
	"strings"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

// Cause is the rule that rejects growth. The package comment describes each.
type Cause uint8

// The causes of a Rejection.
const (
	Limited Cause = iota
	Full
	Unfair
)

// String returns the name of c in the HTTP API.
func (c Cause) String() string {
	return [...]string{Limited: "limit", Full: "full_budget", Unfair: "fair_budget"}[c]
}

// Rejection says why a tenant may not hold more. It wraps a *kafka.Error with the
// resource's usual code.
type Rejection struct {
	Tenant   Name
	Resource Resource
	Cause    Cause
	Used     int64 // by the tenant; by all tenants if the budget is Full
	Limit    int64
	Observed bool // the limit is in observe mode, so the growth is allowed

	wanted, excess int64 // the growth, and its part above the limit
	ledger         *Ledger
	account        *account
	topic          string // for the log; empty for other state
	client         Owner  // likewise; zero if unknown
}

// Probe returns the objection to adding n of r, or nil. It neither counts nor logs, so a
// caller can free something and probe again before it calls Report.
func (h *Holding) Probe(r Resource, n int64) *Rejection {
	if h == nil || n <= 0 {
		return nil
	}
	j := h.ledger.probe(h.account.Load(), !h.unlimited.Load(), r, n, 0, 0)
	if j != nil && h.isTopic {
		j.topic = h.name
	}
	return j
}

// For makes Report name the client that asked for the growth. It returns j, which may be nil.
func (j *Rejection) For(client Owner) *Rejection {
	if j != nil {
		j.client = client
	}
	return j
}

// probe is Probe for an account. planned and plannedByAll are additions of the tenant and
// of all tenants that the Ledger does not show yet.
func (l *Ledger) probe(a *account, ruled bool, r Resource, n, planned, plannedByAll int64) *Rejection {
	reject := func(cause Cause, used, allowed int64) *Rejection {
		return &Rejection{Tenant: a.name, Resource: r, Cause: cause, Used: used, Limit: allowed, wanted: n, ledger: l, account: a}
	}
	var overLimit *Rejection
	if pool := a.pool.Load(); ruled && pool.applies(r) {
		if everywhere := a.total(r) + planned; everywhere+n > pool.Limits[r] {
			overLimit = reject(Limited, everywhere, pool.Limits[r])
			overLimit.Observed = pool.Observe
			overLimit.excess = everywhere + n - pool.Limits[r]
		}
	}
	budget := l.pots[r].budget.Load()
	if budget == nil || overLimit.Enforced() {
		return overLimit
	}
	used := a.used[r].Load() + planned
	total := l.Total(r) + plannedByAll
	if ruled && r == Connections {
		total += a.keptForStatus(n)
	}
	if !budget.Overdraft.Allows(total+n, budget.Size) {
		return reject(Full, total, budget.Size)
	}
	if !ruled || !l.isShared(a, r) {
		return overLimit
	}
	kept, unused := l.kept(a, r)
	if total += unused; used+n > kept && !budget.Overdraft.Allows(total+n+limit.FairReserve(used+n), budget.Size) {
		fair := max(kept, limit.FairMax(budget.Size-(total-used)))
		unfair := reject(Unfair, used, min(used+n-1, max(used, fair)))
		unfair.excess = used + n - fair
		return unfair
	}
	return overLimit
}

// IsSlight reports whether j is enforced, but the growth would exceed the tenant's limit or
// fair part by 5% at most.
func (j *Rejection) IsSlight() bool {
	return j.Enforced() && j.Cause != Full && j.excess <= j.Limit/20
}

// wantedFor is how long a rejection counts as the growth that its tenant needs.
const wantedFor = time.Minute

// AtLimit reports whether a limit or the fair rule would reject any growth of r, or the
// growth that it has recently rejected. For Storage, that includes other brokers' rejections.
func (h *Holding) AtLimit(r Resource) bool {
	if h == nil {
		return false
	}
	a := h.account.Load()
	n := max(a.wanted(r), 1)
	if r == Storage {
		n = max(n, a.storageWantedElsewhere.Load())
	}
	j := h.Probe(r, n)
	return j.Enforced() && j.Cause != Full
}

// Fill returns which part of its limit or fair part of r the tenant of h holds, whichever is
// tighter, or 0 if it has neither. An observed limit counts, because it may be enforced next.
func (h *Holding) Fill(r Resource) (part float64) {
	if h == nil || h.unlimited.Load() {
		return 0
	}
	a := h.account.Load()
	if pool := a.pool.Load(); pool.applies(r) {
		part = float64(a.total(r)) / float64(pool.Limits[r])
	}
	if fair, applies := h.ledger.fairPart(a, r); applies {
		part = max(part, float64(a.used[r].Load())/float64(max(fair, 1)))
	}
	return part
}

// fairPart returns the most of r that the fair rule allows a tenant now.
func (l *Ledger) fairPart(a *account, r Resource) (most int64, applies bool) {
	budget := l.pots[r].budget.Load()
	if budget == nil || a.name.IsZero() || !l.isShared(a, r) {
		return 0, false
	}
	kept, unused := l.kept(a, r)
	return max(kept, limit.FairMax(budget.Size-(l.Total(r)+unused-a.used[r].Load()))), true
}

// wanted returns the growth of r that this broker has recently rejected, or 0.
func (a *account) wanted(r Resource) int64 {
	if last := a.lastRejected[r].Load(); last != nil && time.Since(last.at) < wantedFor {
		return last.amount
	}
	return 0
}

// rejectedGrowth is an amount that a tenant was not allowed to add.
type rejectedGrowth struct {
	amount int64
	at     time.Time
	cause  Cause
}

// Enforced reports whether the growth must fail. It is false for a nil Rejection.
func (j *Rejection) Enforced() bool { return j != nil && !j.Observed }

// Report counts j, and logs it with fields. It returns j if it is enforced, and otherwise nil.
func (j *Rejection) Report(fields ...zap.Field) error {
	if j == nil {
		return nil
	}
	j.account.rejections[j.Resource.rejectedAs()].Add(1)
	j.log(fields)
	if j.Observed {
		return nil
	}
	j.account.lastRejected[j.Resource].Store(&rejectedGrowth{j.wanted, time.Now(), j.Cause})
	return j
}

// CountRejection counts a rejection at a limit that the caller has decided and logged itself.
func (h *Holding) CountRejection(r Resource) {
	if h == nil {
		return
	}
	a := h.account.Load()
	a.rejections[r].Add(1)
	a.lastRejected[r].Store(&rejectedGrowth{at: time.Now(), cause: Limited})
}

func (j *Rejection) log(details []zap.Field) {
	l := j.ledger
	tenant := j.Tenant.String()
	suppressed, ok := l.logLimiter.Allow(j.Resource.String(), tenant, time.Now())
	if !ok {
		return
	}
	fields := []zap.Field{zap.String("tenant", tenant), zap.Stringer("resource", j.Resource),
		zap.Int64("used", j.Used), zap.Int64("limit", j.Limit), limit.Suppressed(suppressed)}
	if !j.client.IsZero() {
		fields = append(fields, zap.Stringer("principal", kafka.User(j.client.User)), zap.String("client_id", j.client.ClientID))
	}
	if j.topic != "" {
		fields = append(fields, zap.String("topic", kafka.TruncateName(j.topic)))
	}
	fields = append(fields, details...)
	switch {
	case j.Observed:
		l.log.Info("tenant exceeds a limit in observe mode", append(fields, zap.String("key", j.Resource.Key()))...)
	case j.Cause == Limited:
		if advice := j.storageAdvice(); advice != "" {
			fields = append(fields, zap.String("advice", advice))
		}
		l.log.Warn("request rejected: tenant has reached its limit", append(fields, zap.String("key", j.Resource.Key()))...)
	case j.Cause == Unfair:
		l.log.Warn("request rejected: tenant has reached its fair limit; "+resources[j.Resource].remedy, fields...)
	default:
		largest, held := l.Largest(j.Resource)
		fields = append(fields, zap.Stringer("largest_holder", largest), zap.Int64("largest_holder_used", held))
		l.log.Warn("request rejected: the broker's capacity is used up; "+resources[j.Resource].remedy, fields...)
	}
}

// storageAdvice is empty for a pool of the policy file, which cannot have a total retention.
func (j *Rejection) storageAdvice() string {
	switch pool := j.account.pool.Load(); {
	case j.Resource != Storage || pool == nil || !pool.Stored:
		return ""
	case pool.HasTotalRetention:
		return "its total_retention does not shorten exempt topics, and deletes old segments only after further writes; " +
			"raise max_storage for a while"
	}
	return "a total_retention of at most half of max_storage deletes old records instead"
}

// Error returns the message for the client. It names no other tenant.
func (j *Rejection) Error() string {
	r := j.Resource
	used, allowed := r.Format(j.Used), r.Format(j.Limit)
	held := used + " " + r.String()
	if r.IsBytes() {
		held = used + " of " + r.String()
	} else if j.Used == 1 {
		held = strings.TrimSuffix(held, "s")
	}
	holder := j.Tenant.String()
	if j.account.isStored() {
		holder = DescribePool(j.Tenant.Pool, true)
	}
	switch j.Cause {
	case Limited:
		text := fmt.Sprintf("%s holds %s and needs %s more, but its %s is %s", holder, held, r.Format(j.wanted), r.Key(), allowed)
		if advice := j.storageAdvice(); advice != "" {
			text += " (" + advice + ")"
		}
		return text
	case Unfair:
		return fmt.Sprintf("%s holds %s, and its fair limit is %s (%s)", holder, held, allowed, resources[r].remedy)
	}
	return fmt.Sprintf("the broker's capacity for %s is used up: %s of %s are in use (%s)", r, used, allowed, resources[r].remedy)
}

// Unwrap returns the error for the client.
func (j *Rejection) Unwrap() error { return j.WithCode(resources[j.Resource].code) }

// WithCode returns the error for the client of an API that needs another code. errors.As finds
// j in it.
func (j *Rejection) WithCode(code kafka.Code) *kafka.Error {
	return kafka.Errorf(code, "%w", rejectionCause{j})
}

// rejectionCause leads errors.As to a Rejection. Wrapping the Rejection itself would form a
// cycle with its Unwrap.
type rejectionCause struct{ rejection *Rejection }

func (c rejectionCause) Error() string { return c.rejection.Error() }

// As supports errors.As.
func (c rejectionCause) As(target any) bool {
	rejection, ok := target.(**Rejection)
	if ok {
		*rejection = c.rejection
	}
	return ok
}
