package tenant

import (
	"strconv"

	"kaasd/internal/input/bytesize"
	"kaasd/internal/kafka"
)

// Resource is something that a tenant holds.
type Resource uint8

// The resources. Those not marked as bytes are counts.
const (
	Storage Resource = iota // bytes
	Partitions
	Producers
	Groups
	GroupMembers // bytes
	Offsets      // bytes
	GroupConfigs // bytes
	TransactionalIDs
	TransactionalIDBytes // the part of Transactions that is not in open transactions
	Transactions         // bytes
	Connections
	FetchSessions
	FetchSessionBytes
	ShareSessions
	NumResources
)

// Amounts has one number per Resource.
type Amounts [NumResources]int64

var resources = [NumResources]struct {
	name    string     // the resource label
	key     string     // of its limit in the policy file, if it has one
	isBytes bool       // false for a count
	code    kafka.Code // of a rejection
	remedy  string     // for a full budget
}{
	Storage:              {"storage", "max_storage", true, kafka.PolicyViolation, "lower retention or add disk space"},
	Partitions:           {"partitions", "max_partitions", false, kafka.PolicyViolation, "delete topics"},
	Producers:            {"producers", "", false, kafka.PolicyViolation, raiseMemory},
	Groups:               {"groups", "max_groups", false, kafka.GroupMaxSizeReached, "delete groups"},
	GroupMembers:         {"group_members", "", true, kafka.GroupMaxSizeReached, raiseMemory},
	Offsets:              {"offsets", "", true, kafka.InvalidCommitOffsetSize, "delete groups or " + raiseMemory},
	GroupConfigs:         {"group_configs", "", true, kafka.PolicyViolation, raiseMemory},
	TransactionalIDs:     {"transactional_ids", "max_transactional_ids", false, kafka.PolicyViolation, raiseMemory},
	TransactionalIDBytes: {"transactional_id_bytes", "", true, kafka.PolicyViolation, "reuse transactional IDs or " + raiseMemory},
	Transactions:         {"transactions", "", true, kafka.PolicyViolation, raiseMemory},
	Connections:          {"connections", "max_connections", false, kafka.PolicyViolation, "raise max.connections or memory.limit"},
	FetchSessions:        {"fetch_sessions", "", false, kafka.PolicyViolation, "close unused consumers"},
	FetchSessionBytes:    {"fetch_session_bytes", "", true, kafka.PolicyViolation, raiseMemory},
	ShareSessions:        {"share_sessions", "", false, kafka.ShareSessionLimitReached, "raise group.share.max.share.sessions"},
}

const raiseMemory = "raise memory.limit"

// String returns the name of r in metrics, logs and the HTTP API.
func (r Resource) String() string { return resources[r].name }

// Key returns the policy key that limits r, or "" if there is none.
func (r Resource) Key() string { return resources[r].key }

// Unit returns "bytes" or "count".
func (r Resource) Unit() string {
	if r.IsBytes() {
		return "bytes"
	}
	return "count"
}

// rejectedAs returns the resource under which a rejection of r is counted.
func (r Resource) rejectedAs() Resource {
	switch r {
	case TransactionalIDBytes:
		return TransactionalIDs
	case FetchSessionBytes:
		return FetchSessions
	}
	return r
}

// IsBytes reports whether r is measured in bytes rather than counted.
func (r Resource) IsBytes() bool { return resources[r].isBytes }

// Format returns an amount of r for display.
func (r Resource) Format(amount int64) string {
	if r.IsBytes() {
		return bytesize.Approx(float64(amount))
	}
	return strconv.FormatInt(amount, 10)
}

// RoundDown keeps the first two digits of an amount of r, in the unit in which Format shows it.
func (r Resource) RoundDown(amount int64) int64 {
	unit := int64(1)
	for r.IsBytes() && amount/unit >= 1024 {
		unit *= 1024
	}
	if unit > 1 && amount/unit < 10 { // such as 1.5 GiB
		tenths := amount % unit * 10 / unit
		return amount - amount%unit + tenths*unit/10
	}
	for amount/unit >= 100 {
		unit *= 10
	}
	return amount - amount%unit
}
