package txn

import (
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// Estimated bytes of structs and map entries, in addition to names. A participant
// is at least as large as a decision about it, so ending a transaction needs no
// further memory.
const (
	entryOverhead       = 1024 // includes the Holding and its owner
	participantOverhead = 160
	decisionOverhead    = 96
	targetOverhead      = 48
)

// SetBudget gives transactions a budget of bytes (limit.Budgets.Transactions). IDs may take
// three quarters of it, so that the existing ones can still open transactions.
func SetBudget(l *tenant.Ledger, bytes int64) {
	l.SetBudget(tenant.Transactions, tenant.Budget{Size: bytes})
	l.SetBudget(tenant.TransactionalIDBytes, tenant.Budget{Size: bytes / 4 * 3})
}

// claim makes a client the owner of an ID that has none. The ID's next record stores that.
func (s *shard) claim(e *entry, owner tenant.Owner) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.owner.IsZero() && !owner.IsZero() {
		e.owner = owner
		e.ownerUnsaved = true
		e.holding.SetOwner(owner)
	}
	s.hold(e)
}

// hold opens the Holding of a locked entry, unless it has one.
func (s *shard) hold(e *entry) {
	if e.holding == nil && !e.removed {
		e.holding = s.opts.Tenants.OpenID(e.id, e.owner)
	}
}

// charge replaces what a locked entry holds, including reservations, with its size.
func (s *shard) charge(e *entry) {
	s.hold(e)
	e.holding.Set(tenant.TransactionalIDs, 1)
	e.holding.Set(tenant.TransactionalIDBytes, e.idSize())
	e.holding.Set(tenant.Transactions, e.size())
}

// reserveID reserves a new ID. If the ID is not written, remove releases the reservation.
func (s *shard) reserveID(now time.Time, e *entry, client tenant.Owner) error {
	if err := s.countID(now, e, client); err != nil {
		return err
	}
	if err := s.reserve(now, e, client, tenant.TransactionalIDBytes, e.idSize()); err != nil {
		return err
	}
	return s.reserve(now, e, client, tenant.Transactions, e.idSize())
}

// countID applies max_transactional_ids to a new ID. An ID that replaces an idle one is not
// growth, so it is allowed even above the limit. Expiring IDs until the total fits could take
// all that this broker has and still fail, because the total includes other brokers.
func (s *shard) countID(now time.Time, e *entry, client tenant.Owner) error {
	rejection := e.holding.TryReserve(tenant.TransactionalIDs, 1)
	if !rejection.Enforced() || !s.opts.idle.expireOne(now, demand{Rejection: rejection}, s.opts.MaxTimeout) {
		return s.report(e, client, rejection)
	}
	if e.holding.TryReserve(tenant.TransactionalIDs, 1).Enforced() {
		e.holding.Add(tenant.TransactionalIDs, 1)
		// A second expiry makes the tenant approach a limit that was lowered.
		s.opts.idle.expireOne(now, demand{Rejection: rejection}, s.opts.MaxTimeout)
	}
	return nil
}

// reserve charges an entry for its growth in advance. It expires idle IDs if necessary.
func (s *shard) reserve(now time.Time, e *entry, client tenant.Owner, r tenant.Resource, n int64) error {
	rejection := e.holding.TryReserve(r, n)
	forMinimum := false // stays set, whatever the tenant's concurrent requests reserve meanwhile
	for rejection.Enforced() {
		if rejection.AtFairBudget() && e.withinMinimum(n) {
			forMinimum = true
		}
		if !s.opts.idle.expireOne(now, demand{rejection, forMinimum}, s.opts.MaxTimeout) {
			break
		}
		rejection = e.holding.TryReserve(r, n)
	}
	return s.report(e, client, rejection)
}

// withinMinimum reports whether the tenant of an entry, which is counted already, stays within
// minimumIDs and minimumBytes if it grows by n bytes.
func (e *entry) withinMinimum(n int64) bool {
	return e.holding.TenantHeld(tenant.TransactionalIDs) <= minimumIDs &&
		e.holding.TenantHeld(tenant.Transactions)+n <= minimumBytes
}

// report counts and logs a rejection, which may be nil, and returns it if it is enforced.
func (s *shard) report(e *entry, client tenant.Owner, rejection *tenant.Rejection) error {
	if rejection == nil {
		return nil
	}
	return rejection.For(client).Report(zap.String("transactional_id", kafka.TruncateName(e.id)),
		zap.Int64("bytes_allowed", s.opts.Tenants.BudgetSize(rejection.Resource)))
}

// isLow reports whether the tenant of an entry has less than an eighth of the budget left.
func (s *shard) isLow(e *entry) bool { return s.isLowAfter(e, 0) }

// isLowAfter is isLow for an entry that has grown by n bytes.
func (s *shard) isLowAfter(e *entry, n int64) bool {
	return e.holding.Probe(tenant.Transactions, n+s.opts.Tenants.BudgetSize(tenant.Transactions)/8).Enforced()
}

func (e *entry) idSize() int64 { return entryOverhead + int64(len(e.id)) }

func (e *entry) size() int64 {
	bytes := e.idSize() + e.participants.bytes + e.ahead.bytes
	for _, d := range e.decisions {
		bytes += decisionOverhead
		for i := range d.Targets {
			bytes += targetOverhead + int64(len(d.Targets[i].Group))
		}
	}
	return bytes
}
