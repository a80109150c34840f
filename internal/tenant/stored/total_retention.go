package stored

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"kaasd/internal/tenant"
)

// MinTotalRetention keeps a forgotten unit from erasing a tenant's records.
const MinTotalRetention = 16 << 20

// TotalRetentionSetting is the total retention of a broker without stored tenants.
const TotalRetentionSetting = "log.retention.total.bytes"

// TopicTotalConfig is a read-only config of a topic that a total retention applies to. Its value
// is a TopicTotal as JSON.
const TopicTotalConfig = ConfigPrefix + "total.retention"

// A topic whose name ends in ChangelogSuffix holds state of Kafka Streams, and is exempt whatever its
// configs are. Those of a join's changelog look like an ordinary topic's (KAFKA-13345).
const (
	ChangelogSuffix = "-changelog"
	ExemptByName    = "name"
)

// TopicTotal is the total retention of a topic's tenant or broker.
type TopicTotal struct {
	Tenant   string `json:"tenant,omitempty"` // empty for the broker's total
	Bytes    int64  `json:"bytes"`            // 0 if there is none
	Observed bool   `json:"observed,omitempty"`
	ExemptBy string `json:"exempt_by,omitempty"` // ExemptByName, or the result of ExemptingConfig
}

// Covers reports whether the topic counts toward a total.
func (t TopicTotal) Covers() bool { return t.Bytes > 0 && t.ExemptBy == "" }

// WithConfigs returns t as it is once the topic has another effective cleanup.policy, and other configs
// of its own. A nil value is not set. Whether the name exempts it stays as the broker has reported.
func (t TopicTotal) WithConfigs(cleanupPolicy string, configs map[string]*string) TopicTotal {
	if t.ExemptBy == ExemptByName {
		return t
	}
	own := map[string]string{}
	for key, value := range configs {
		if value != nil {
			own[key] = *value
		}
	}
	t.ExemptBy = ExemptingConfig(cleanupPolicy, own)
	return t
}

// String names the total and its size.
func (t TopicTotal) String() string {
	size := tenant.Storage.Format(t.Bytes)
	if t.Tenant == "" {
		return fmt.Sprintf("the broker's %s (%s)", TotalRetentionSetting, size)
	}
	return fmt.Sprintf("the %s of tenant %s (%s)", KeyTotalRetention, t.Tenant, size)
}

// ExemptingConfig returns the name of the config that exempts a topic from any total retention, or "".
// It takes the effective cleanup.policy, and the configs that the topic itself sets.
func ExemptingConfig(cleanupPolicy string, own map[string]string) string {
	ms, _ := strconv.ParseInt(strings.TrimSpace(own["retention.ms"]), 10, 64)
	_, hasOwnSize := own["retention.bytes"]
	switch {
	case !slices.Equal(SplitList(cleanupPolicy), []string{"delete"}):
		return "cleanup.policy"
	case ms < 0 || ms > math.MaxInt64/int64(time.Millisecond):
		return "retention.ms"
	case hasOwnSize:
		return "retention.bytes"
	}
	return ""
}

// RetentionStatus is the use of a total retention on one broker, in bytes.
type RetentionStatus struct {
	Limit  int64 `json:"limit"`
	Used   int64 `json:"used"`   // by the topics that count toward Limit
	Exempt int64 `json:"exempt"` // in the other topics
}

// Plus returns the status of two brokers together. Either may be nil.
func (s *RetentionStatus) Plus(other *RetentionStatus) *RetentionStatus {
	switch {
	case s == nil:
		return other
	case other == nil:
		return s
	}
	return &RetentionStatus{Limit: s.Limit, Used: s.Used + other.Used, Exempt: s.Exempt + other.Exempt}
}

func readTotalRetention(t *Tenant, value string) (err error) {
	if t.Prefix == "" {
		return errors.New("this needs a tenant with a prefix (set prefix)")
	}
	t.TotalRetention, err = tenant.ParseSize(value)
	isTooSmall := err == nil && t.TotalRetention < MinTotalRetention
	if isTooSmall || errors.As(err, new(tenant.RangeError)) {
		err = tenant.RangeError("must be between 16MiB and 1048576TiB (omit the key for no total)")
	}
	if err != nil {
		return fmt.Errorf("invalid value %q: %w", value, err)
	}
	return nil
}

// EnforcedRetention returns the total retention if it deletes records, and otherwise 0. t may be nil.
func (t *Tenant) EnforcedRetention() int64 {
	if t == nil || t.Observe {
		return 0
	}
	return t.TotalRetention
}

// CutsRetention reports whether a change of a tenant can delete so many records that it needs the
// operator's consent. Either version may be nil.
func CutsRetention(old, next *Tenant) bool {
	before, after := old.EnforcedRetention(), next.EnforcedRetention()
	if after == 0 {
		return false
	}
	return before == 0 || 2*after < before || old.Prefix != next.Prefix
}

// RetentionWarning returns a warning if the total retention is too close to max_storage, or "".
// t may be nil.
func (t *Tenant) RetentionWarning() string {
	if t == nil || t.Max[tenant.Storage] == 0 || 2*t.TotalRetention <= t.Max[tenant.Storage] {
		return ""
	}
	return fmt.Sprintf("%s: %s is more than half of max_storage (%s), so writes can be rejected before old records are deleted",
		KeyTotalRetention, tenant.Storage.Format(t.TotalRetention), tenant.Storage.Format(t.Max[tenant.Storage]))
}
