package group

import (
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

// Estimated bytes of structs and map entries, in addition to names and metadata.
const (
	groupOverhead  = 1536
	topicOverhead  = 640 // includes the map's first slots
	offsetOverhead = 96
)

// accountKind selects one of the memory accounts.
type accountKind int

const (
	memberAccount accountKind = iota // members, pending members and assignments
	offsetAccount                    // offsets, and groups that outlive their members
	numAccounts
)

// String returns the value of the kind label in metrics.
func (k accountKind) String() string { return [numAccounts]string{"members", "offsets"}[k] }

// Clients treat these codes as fatal, so they do not retry in a tight loop.
var (
	// GroupMaxSizeReached does not apply to a sync, whose sender is already a member.
	errAssignmentBudget = kafka.Errorf(kafka.MessageTooLarge, "the assignments exceed the memory budget for group members (memory.limit)")
	errOffsetBudget     = kafka.Errorf(kafka.InvalidCommitOffsetSize, "the memory budget for committed offsets is exhausted (memory.limit)")
)

var budgetWarnings = [numAccounts]string{
	"group request rejected: the memory budget for group members is exhausted; use fewer members or smaller subscriptions, or raise memory.limit",
	"group request rejected: the memory budget for committed offsets is exhausted; " +
		"delete unused groups (kafka-consumer-groups.sh --delete), or raise memory.limit",
}

// Memory accounts for the group state of any number of coordinators. A request
// reserves its growth first and is rejected if that exceeds the budget. A request
// that grows nothing always succeeds, and stored state always loads.
type Memory struct {
	accounts      [numAccounts]account
	overdraft     limit.Overdraft
	processLimit  int64
	shareSessions atomic.Int64
}

type account struct {
	limit int64
	used  atomic.Int64 // can exceed limit after a replay or by the overdraft
}

// NewMemory returns empty accounts limited by the group budgets in b.
// processLimit is memory.limit, and is only logged.
func NewMemory(b limit.Budgets, processLimit int64) *Memory {
	m := &Memory{overdraft: b.Overdraft, processLimit: processLimit}
	m.accounts[memberAccount].limit = b.GroupMembers
	m.accounts[offsetAccount].limit = b.GroupOffsets
	return m
}

// Usage returns how many bytes of each budget are in use.
func (m *Memory) Usage() (members, offsets int64) {
	return m.accounts[memberAccount].used.Load(), m.accounts[offsetAccount].used.Load()
}

func (a *account) tryAdd(bytes int64, overdraft limit.Overdraft) bool {
	for {
		used := a.used.Load()
		if !overdraft.Allows(used+bytes, a.limit) {
			return false
		}
		if a.used.CompareAndSwap(used, used+bytes) {
			return true
		}
	}
}

// charge replaces a locked group's charges, including reservations, with sizes.
func (m *Memory) charge(g *group, sizes [numAccounts]int64) {
	for kind, size := range sizes {
		if size != g.charged[kind] {
			m.accounts[kind].used.Add(size - g.charged[kind])
		}
	}
	g.charged = sizes
}

// reserve charges a locked group for its growth in advance. It logs a warning
// and reports false if the budget is exhausted.
func (s *shard) reserve(now time.Time, g *group, kind accountKind, request string, growth int64) bool {
	if growth <= 0 {
		return true
	}
	a := &s.opts.Memory.accounts[kind]
	if a.tryAdd(growth, s.opts.Memory.overdraft) {
		g.charged[kind] += growth
		return true
	}
	if n, ok := s.logLimiter.Allow(kind.String(), "", now); ok {
		s.logger.Warn(budgetWarnings[kind], zap.String("group", g.name), zap.String("request", request), zap.Int64("bytes", growth),
			zap.Int64("bytes_group", g.charged[kind]), zap.Int64("bytes_kept", a.used.Load()), zap.Int64("bytes_allowed", a.limit),
			zap.Int64("memory.limit", s.opts.Memory.processLimit), limit.Suppressed(n))
	}
	return false
}

// reserveMembers reserves a machine's growth. A new group must also fit in the offset
// account, because it remains after its members leave.
func (s *shard) reserveMembers(now time.Time, g *group, request string, growth int64) bool {
	return s.reserve(now, g, memberAccount, request, g.withOverhead(memberAccount, growth)) &&
		(g.charged[offsetAccount] > 0 || s.reserve(now, g, offsetAccount, request, g.overhead()))
}

// sizes returns the bytes that the group uses in each account.
func (g *group) sizes() (sizes [numAccounts]int64) {
	if n := g.members.Size(); n > 0 {
		sizes[memberAccount] = n + g.overhead()
	}
	if g.established() || g.hasOffsets() {
		sizes[offsetAccount] = g.offsets.bytes + g.pending.size() + g.overhead()
	}
	if m, ok := g.share(); ok {
		sizes[offsetAccount] += m.StateSize()
	}
	return sizes
}

func (g *group) overhead() int64 { return groupOverhead + int64(len(g.name)) }

// withOverhead adds the group's overhead to its first growth in an account.
func (g *group) withOverhead(kind accountKind, growth int64) int64 {
	if growth > 0 && g.charged[kind] == 0 {
		growth += g.overhead()
	}
	return growth
}
