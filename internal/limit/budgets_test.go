package limit

import (
	"math"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestBudgetsFitMemoryLimit(t *testing.T) {
	limits := []int64{math.MaxInt64}
	for n := int64(32 * mib); n < 64*gib; n += n / 7 {
		limits = append(limits, n)
	}
	for _, memoryLimit := range limits {
		for _, b := range []Budgets{NewBudgets(memoryLimit), NewInMemoryBudgets(memoryLimit), NewClusterBudgets(memoryLimit)} {
			b.ReserveQuotaShares()
			sum := int64(fixedTables)
			for field, value := range reflect.ValueOf(b).Fields() {
				if field.Name == "Overdraft" {
					continue
				}
				if value.Int() <= 0 && field.Name != "InMemoryData" && field.Name != "WAL" {
					t.Errorf("limit %d: %s = %d, want a positive budget", memoryLimit, field.Name, value.Int())
				}
				sum += value.Int()
			}
			if sum > memoryLimit {
				t.Errorf("limit %d: budgets add up to %d", memoryLimit, sum)
			}
			if b.Requests < mib {
				t.Errorf("limit %d: Requests = %d, want at least 1 MiB", memoryLimit, b.Requests)
			}
		}
	}
}

func TestBudgetsHavePreferredSizesWithEnoughMemory(t *testing.T) {
	for _, tt := range []struct{ limit, members, offsets, transactions int64 }{
		{0, 64 * mib, 128 * mib, 64 * mib},
		{4 * gib, 256 * mib, 512 * mib, 64 * mib},
		{64 * gib, gib, gib, gib},
	} {
		want := Budgets{
			Connections: tt.limit / 2, Requests: 64 * mib, Decompression: 128 * mib, FetchSessions: 48 * mib,
			GroupMembers: tt.members, GroupOffsets: tt.offsets, Producers: tt.members, Transactions: tt.transactions, Cleaner: 128 * mib, IndexCache: 32 * mib,
			ReadBuffers: 16 * mib, QuotaOverrides: 32 * mib, QuotaClients: 102_400_000, ClientUsage: 13_025_280, Peaks: 96 * mib, SCRAM: 16 * mib, ACLs: 24 * mib,
			GroupConfigs: 4 * mib,
		}
		if diff := cmp.Diff(want, NewBudgets(tt.limit), cmp.AllowUnexported(Overdraft{})); diff != "" {
			t.Errorf("limit %d (-want +got):\n%s", tt.limit, diff)
		}
	}
}
