package tenant

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
)

// twoPools is a broker with the pools "a" and "b", and its view of one other broker.
type twoPools struct {
	cluster *Cluster
	a, b    *Holding

	other    *twoPools // nil if it is not registered
	silent   bool      // the other broker does not answer
	calls    int
	revision int64
}

var _ Peers = (*twoPools)(nil)

func (p *twoPools) Revision() int64    { return p.revision }
func (p *twoPools) IsController() bool { return true }

func (p *twoPools) Others() map[string]kafka.BrokerID {
	if p.other == nil {
		return nil
	}
	return map[string]kafka.BrokerID{"other": 2}
}

func (p *twoPools) Report(context.Context, kafka.BrokerID) (Report, error) {
	p.calls++
	if p.silent {
		return Report{}, errors.New("unavailable")
	}
	return p.other.cluster.Report(), nil
}

func twoBrokers(limits Amounts) (here, there *twoPools) {
	start := func() *twoPools {
		l := New(zap.NewNop())
		l.SetPolicy(byPrefix(Pool{Name: "a", Limits: limits}, Pool{Name: "b", Limits: limits}))
		p := &twoPools{a: l.Open(Owner{User: "a"}), b: l.Open(Owner{User: "b"})}
		p.cluster = NewCluster(l, p)
		return p
	}
	here, there = start(), start()
	here.other = there
	return here, there
}

func TestReportsCountForTheirOwnPool(t *testing.T) {
	here, there := twoBrokers(Amounts{Storage: 100, Groups: 5})
	there.a.Add(Storage, 90)
	_ = there.a.Reserve(Storage, 20)
	here.cluster.collect(t.Context())
	expectProbe(t, here.a, Storage, 11, "limited")
	expectProbe(t, here.b, Storage, 100, "allowed")
	if !here.a.AtLimit(Storage) || here.a.Fill(Storage) != 0.9 {
		t.Errorf("pool a: at its limit: %v, fill %g, want true and 0.9", here.a.AtLimit(Storage), here.a.Fill(Storage))
	}
	if here.b.AtLimit(Storage) || here.a.AtLimit(Groups) {
		t.Error("a rejected batch puts another pool or another resource at its limit")
	}

	here.other = nil
	here.cluster.collect(t.Context())
	expectProbe(t, here.a, Storage, 100, "allowed")
}

func TestNoReportsWithoutAClusterWideLimit(t *testing.T) {
	here, _ := twoBrokers(Amounts{Partitions: 5})
	here.cluster.collect(t.Context())
	if here.calls != 0 {
		t.Errorf("got %d calls, want none", here.calls)
	}
}

func TestReportFromBeforeAMoveExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := twoBrokers(Amounts{Storage: 100})
		there.revision = 5
		there.a.Add(Storage, 90)
		here.cluster.collect(t.Context())
		here.silent = true
		here.cluster.Acquiring(7)
		here.cluster.Acquiring(3) // logs load in any order
		if got := here.cluster.Report().Acquired; got != 7 {
			t.Errorf("the report names a move at revision %d, want 7", got)
		}
		expectProbe(t, here.a, Storage, 11, "limited")
		expectProbe(t, here.b, Storage, 100, "allowed")

		time.Sleep(staleReportHold)
		here.cluster.collect(t.Context())
		expectProbe(t, here.a, Storage, 100, "allowed")
	})
}
