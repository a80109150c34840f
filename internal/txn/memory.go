package txn

import (
	"sync/atomic"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
)

// Estimated bytes of structs and map entries, in addition to names. A participant
// is at least as large as a decision about it, so ending a transaction needs no
// further memory.
const (
	entryOverhead       = 1024
	participantOverhead = 160
	decisionOverhead    = 96
	targetOverhead      = 48
)

var errBudget = kafka.Errorf(kafka.PolicyViolation, "the memory budget for transactions is exhausted (memory.limit)")

// Memory accounts for the state of any number of coordinators. Stored state
// always loads, even above the limit.
type Memory struct {
	limit int64
	used  atomic.Int64
}

// NewMemory returns an empty account of limit bytes (limit.Budgets.Transactions).
func NewMemory(limit int64) *Memory { return &Memory{limit: limit} }

// Usage returns the bytes in use, and the usage above which new IDs are rejected.
func (m *Memory) Usage() (used, limit int64) { return m.used.Load(), m.idLimit() }

// idLimit is the usage above which new IDs are rejected. The rest of the budget
// lets the existing IDs keep working.
func (m *Memory) idLimit() int64 { return m.limit / 4 * 3 }

func (m *Memory) low() bool { return m.used.Load() > m.idLimit() }

// charge sets the bytes that a locked entry uses.
func (m *Memory) charge(e *entry, size int64) {
	m.used.Add(size - e.charged)
	e.charged = size
}

func (m *Memory) release(bytes int64) { m.used.Add(-bytes) }

// reserve takes bytes unless usage would exceed limit. The caller releases them
// once the entry is charged.
func (s *shard) reserve(e *entry, bytes, limit int64) error {
	m := s.opts.Memory
	if m.used.Add(bytes) <= limit {
		return nil
	}
	m.release(bytes)
	s.logLimited(zap.WarnLevel, "transactional request rejected: the memory budget for transactions is exhausted; "+
		"reuse transactional IDs, lower transactional.id.expiration.ms or raise memory.limit", e, zap.Int64("bytes_allowed", limit))
	return errBudget
}

func (e *entry) size() int64 {
	bytes := entryOverhead + int64(len(e.id)) + e.participants.bytes
	for _, d := range e.decisions {
		bytes += decisionOverhead
		for i := range d.Targets {
			bytes += targetOverhead + int64(len(d.Targets[i].Group))
		}
	}
	return bytes
}
