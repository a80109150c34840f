package broker

import (
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/health"
)

func TestDiskFaultsKeepTheirOwnTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d diskFaults
		full, offline := health.Fault{Kind: health.DiskFull}, health.Fault{Kind: health.Offline, Partitions: 2}
		for _, step := range []struct {
			found []health.Fault
			want  string
		}{
			{[]health.Fault{full}, "writes have been rejected for 0s: the disk is full"},
			{[]health.Fault{full, offline}, "writes have been rejected for 5s: the disk is full; 2 partitions have been offline for 0s: the broker's log has the cause"},
			{nil, "healthy"},
			{[]health.Fault{full}, "writes have been rejected for 0s: the disk is full"},
		} {
			calls := 0
			find := func() []health.Fault {
				calls++
				return step.found
			}
			d.get(find)
			if got := health.Combine(d.get(find)).Text; got != step.want || calls != 1 {
				t.Errorf("got %q after %d searches, want %q after one", got, calls, step.want)
			}
			time.Sleep(5 * time.Second)
		}
	})
}

func TestTenantsSeeNoNumberOfPartitions(t *testing.T) {
	b := &Broker{}
	b.backend = singleNode{b}
	b.opened.Store(true)
	b.diskFaults.checked = time.Now().Add(time.Hour) // so that it keeps what it has found
	b.diskFaults.found = []health.Fault{{Kind: health.Offline, Partitions: 7}}
	if tenant, operator := b.tenantFaults()[0].Partitions, b.health().Faults[0].Partitions; tenant != 0 || operator != 7 {
		t.Errorf("got %d partitions for a tenant and %d for the operator, want 0 and 7", tenant, operator)
	}
}
