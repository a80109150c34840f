package segment

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
	"kaasd/internal/tenant"
)

const tenantLimit = 8 << 20

// limitedLedger gives the user "limited" a pool with tenantLimit.
func limitedLedger() *tenant.Ledger {
	ledger := tenant.New(zap.NewNop())
	ledger.SetPolicy(tenant.Policy{
		Pools: []tenant.Pool{{Name: "p", Limits: tenant.Amounts{tenant.Storage: tenantLimit}}},
		Match: func(_ string, o tenant.Owner) (int, bool) {
			if o.User == "limited" {
				return 0, false
			}
			return -1, false
		},
	})
	return ledger
}

// openTopicOf opens the logs of a topic that is named after its owner.
func openTopicOf(t *testing.T, s *Store, ledger *tenant.Ledger, user string, partitions int32, c storage.Config) (logs []*Log) {
	t.Helper()
	c.Holding = ledger.OpenTopic(user, tenant.Owner{User: user})
	for index := range partitions {
		l, err := s.Open(kafka.TopicPartition{Topic: user, Partition: index}, ordersID, c)
		must(t, err)
		logs = append(logs, l.(*Log))
	}
	return logs
}

func appendWithinLimit(l *Log, now time.Time) error {
	b := batch(1, now.UnixMilli(), strings.Repeat("x", 16<<10))
	_, err := l.AppendWith(b, now, storage.AppendOptions{Rejection: l.cfg.Load().Holding.Probe(tenant.Storage, int64(len(b)))})
	return err
}

// No background pass runs here, as if the producer were much faster than it.
func TestWritesContinueIfRetentionKeepsHalfOfTheLimit(t *testing.T) {
	for _, user := range []string{"limited", "fair"} {
		for _, partitions := range []int32{1, 4, 16} {
			t.Run(fmt.Sprint(user, partitions), func(t *testing.T) {
				s := openStore(t, testOptions(vfs.Memory(), "/data"))
				defer stop(t, s)
				ledger := limitedLedger()
				c := defaultConfig()
				c.SegmentBytes, c.RetentionBytes = 1<<30, tenantLimit/2/int64(partitions)
				other := openTopicOf(t, s, ledger, "other", 1, c)[0]
				for range 30 {
					must(t, appendWithinLimit(other, noon))
				}
				if user == "fair" {
					ledger.SetFree(tenant.Storage, tenantLimit*10/9)
				}
				logs := openTopicOf(t, s, ledger, user, partitions, c)
				for i := range 1500 {
					must(t, appendWithinLimit(logs[i%len(logs)], noon))
				}
				for _, l := range logs {
					if l.Size() < c.RetentionBytes {
						t.Errorf("%s has %d bytes, want at least its retention.bytes of %d", l.tp, l.Size(), c.RetentionBytes)
					}
				}
				if user == "fair" {
					return
				}
				must(t, appendWithinLimit(other, noon))
				if n := len(other.segments()); n != 1 {
					t.Errorf("the tenant without a limit has %d segments, want 1", n)
				}
			})
		}
	}
}

func TestWritesContinueIfRetentionByAgeKeepsHalfOfTheLimit(t *testing.T) {
	s := openStore(t, testOptions(vfs.Memory(), "/data"))
	defer stop(t, s)
	c := defaultConfig()
	c.SegmentBytes, c.RetentionAge = 1<<30, 256*time.Second // 4 MiB
	l := openTopicOf(t, s, limitedLedger(), "limited", 1, c)[0]
	for i := range 1500 {
		now := noon.Add(time.Duration(i) * time.Second)
		must(t, appendWithinLimit(l, now))
		l.retain(t.Context(), now)
		if start := l.Offsets().Start; start > int64(max(i-256, 0)) {
			t.Fatalf("after %d s the log starts at offset %d, which has not expired", i, start)
		}
	}
}

func TestLimitWithoutRetentionRejectsWritesAndDeletesNothing(t *testing.T) {
	s := openStore(t, testOptions(vfs.Memory(), "/data"))
	defer stop(t, s)
	ledger := limitedLedger()
	limited := openTopicOf(t, s, ledger, "limited", 1, defaultConfig())[0]
	other := openTopicOf(t, s, ledger, "other", 1, defaultConfig())[0]
	var err error
	for range tenantLimit / (16 << 10) {
		err = appendWithinLimit(limited, noon)
	}
	if start := limited.Offsets().Start; kafka.CodeOf(err) != kafka.PolicyViolation || start != 0 {
		t.Errorf("got error %v and the start offset %d, want POLICY_VIOLATION and 0", err, start)
	}
	must(t, appendWithinLimit(other, noon))
}
