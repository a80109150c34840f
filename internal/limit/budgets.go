package limit

import "cmp"

const (
	mib = 1 << 20
	gib = 1 << 30
)

// Estimated sizes that convert a budget to a number of entries.
const (
	FetchSessionPartitionBytes = 224  // one partition of a fetch session
	ClientUsageBytes           = 1272 // the usage record of one client
	QuotaClientBytes           = 1024 // the token buckets of one client under a default quota
	QuotaShareBytes            = 1024 // an active bucket, its report and a ledger entry under quota.scope=cluster
)

const (
	// fixedTables is set aside for tables of constant size: failed logins and
	// log rate limiters.
	fixedTables = 2560 << 10
	// minShared keeps the budgets usable under a limit below the documented
	// minimum of memory.limit.
	minShared = 8*mib - fixedTables
	// minRequests is the minimum of queued.max.request.bytes.
	minRequests = mib
	// maxPeaks holds a month of about 70,000 users.
	maxPeaks = 96 * mib
)

// Budgets holds the maximum size in bytes of each kind of state that clients
// can grow, apart from its Overdraft. The budgets add up to no more than
// memory.limit. The package comment lists the memory that they do not cover.
//
// A budget restricts growth only. Stored state that exceeds its budget must
// still load, and can be replaced or deleted.
type Budgets struct {
	Connections  int64 // open connections, unless max.connections is set; 0 is unlimited
	InMemoryData int64 // files of data.dir=:memory:; 0 is unlimited
	WAL          int64 // cluster mode: upload buffers and the index of recent batches

	Requests       int64 // in-flight requests and responses; default of queued.max.request.bytes
	Decompression  int64 // one produced batch with an unusually large compression window
	FetchSessions  int64 // incremental fetch sessions (KIP-227)
	GroupMembers   int64 // member metadata and assignments of all groups
	GroupOffsets   int64 // committed offsets of all groups
	GroupConfigs   int64 // per-group configs
	Producers      int64 // sequence state of idempotent producers
	Transactions   int64 // transactional IDs and the partitions of their transactions
	Cleaner        int64 // key maps and I/O buffers of log compaction
	IndexCache     int64 // cached indexes of sealed segments
	ReadBuffers    int64 // large buffers for fetches that cannot use sendfile
	QuotaOverrides int64 // quotas set through the API
	QuotaClients   int64 // token buckets of clients that no quota names
	QuotaShares    int64 // reports and ledger entries; 0 unless ReserveQuotaShares is called
	ClientUsage    int64 // usage of disconnected clients
	Peaks          int64 // a month of peak rates
	SCRAM          int64 // SCRAM credentials set through the API
	ACLs           int64 // ACL bindings

	Overdraft Overdraft // applies to QuotaOverrides, SCRAM, ACLs and the group budgets
}

// NewBudgets divides memoryLimit bytes among the budgets; 0 means that the
// limit is unknown. Connections get half. The others get their preferred sizes
// if those fit in the other half, and otherwise shrink by a common factor.
func NewBudgets(memoryLimit int64) Budgets {
	fraction := func(divisor, lower, upper, unknown int64) int64 {
		if memoryLimit == 0 {
			return unknown
		}
		return min(max(memoryLimit/divisor, lower), upper)
	}
	b := Budgets{Connections: memoryLimit / 2}
	table := []struct {
		budget    *int64
		preferred int64
	}{
		{&b.Requests, 64 * mib},
		{&b.Decompression, fraction(16, mib, 128*mib, 128*mib)},
		{&b.FetchSessions, 48 * mib},
		{&b.GroupMembers, fraction(16, 16*mib, gib, 64*mib)},
		{&b.GroupOffsets, fraction(8, 16*mib, gib, 128*mib)},
		{&b.GroupConfigs, 4 * mib},
		{&b.Producers, fraction(16, 16*mib, gib, 64*mib)},
		{&b.Transactions, fraction(64, 16*mib, gib, 64*mib)},
		{&b.Cleaner, fraction(8, mib, 128*mib, 128*mib)},
		{&b.IndexCache, 32 * mib},
		{&b.ReadBuffers, 16 * mib},
		{&b.QuotaOverrides, 32 * mib},
		{&b.QuotaClients, 100_000 * QuotaClientBytes},
		{&b.ClientUsage, 10_240 * ClientUsageBytes},
		{&b.Peaks, 10_240 * 1800},
		{&b.SCRAM, 16 * mib},
		{&b.ACLs, 24 * mib},
	}
	var total int64
	for _, row := range table {
		total += row.preferred
	}
	available := total
	if memoryLimit > 0 {
		available = min(total, max(memoryLimit-b.Connections-fixedTables, minShared))
	}
	for _, row := range table {
		*row.budget = row.preferred * available / total // at most 2^30 * 2^32
	}
	if available < total {
		b.Overdraft = Overdraft{factor: float64(total) / float64(available), memoryLimit: memoryLimit}
	}
	if short := minRequests - b.Requests; short > 0 {
		b.Requests += short
		b.QuotaClients -= short // the largest budget under such a limit
	}
	// Peaks grow into what no budget has, and then into QuotaClients, whose full token buckets can be evicted at no cost.
	if short := fraction(18, 0, maxPeaks, maxPeaks) - b.Peaks; short > 0 {
		unassigned := short
		if memoryLimit > 0 {
			unassigned = min(short, max(memoryLimit-b.Connections-fixedTables-total, 0))
		}
		taken := min(short-unassigned, b.QuotaClients*2/5)
		b.QuotaClients -= taken
		b.Peaks += unassigned + taken
	}
	return b
}

// NewInMemoryBudgets is NewBudgets for a broker that keeps its logs in memory.
// The logs get half of memoryLimit and the other budgets divide the rest.
func NewInMemoryBudgets(memoryLimit int64) Budgets {
	b := NewBudgets(memoryLimit / 2)
	b.InMemoryData = memoryLimit / 2
	return b
}

// NewClusterBudgets is NewBudgets for a broker in cluster mode. The WAL gets a quarter
// of memoryLimit, up to 512 MiB, and the other budgets divide the rest.
func NewClusterBudgets(memoryLimit int64) Budgets {
	wal := min(memoryLimit/4, 512*mib)
	b := NewBudgets(memoryLimit - wal)
	b.WAL = cmp.Or(wal, 256*mib)
	return b
}

// ReserveQuotaShares takes the budget of quota.scope=cluster out of QuotaClients.
func (b *Budgets) ReserveQuotaShares() {
	b.QuotaShares = b.QuotaClients / 3
	b.QuotaClients -= b.QuotaShares
}

// CredentialsReload returns the peak memory that reloading the credentials file may
// use; 0 is unlimited. It is not part of Budgets, because the operator controls the
// file and the peak is brief.
func CredentialsReload(memoryLimit int64) int64 { return MaxSoftLimit(memoryLimit) }

// SocketBuffers returns how much the kernel's buffers of all client connections may grow; 0 is unlimited.
// It overlaps the budget of the connections, which is rarely full, and does not lower their limit.
func SocketBuffers(memoryLimit int64) int64 { return memoryLimit / 4 }

// Fetches returns the memory of the fetches in progress, most of which wait for records. A waiting fetch is a part
// of what its connection costs, so this overlaps the budget of the connections, as SocketBuffers does.
func Fetches(memoryLimit int64) int64 { return cmp.Or(memoryLimit/12, 256*mib) }
