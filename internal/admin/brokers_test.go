package admin

import (
	"context"
	"encoding/json"
	"errors"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/report"
	"kaasd/internal/tenant"
)

// fakePeers has a nil Server for a broker that is unreachable.
type fakePeers struct {
	ids     []kafka.BrokerID
	servers map[kafka.BrokerID]*Server
}

func (p *fakePeers) Others() []kafka.BrokerID { return p.ids }

func (*fakePeers) LackingCredentials(context.Context) []kafka.BrokerID { return nil }

func (p *fakePeers) Call(ctx context.Context, id kafka.BrokerID, path, query string) ([]byte, error) {
	if p.servers[id] == nil {
		return nil, errors.New("unreachable")
	}
	return p.servers[id].ServePeer(ctx, path, query)
}

// fixedLedger has one pool with these groups and connections, and a limit of 10 on each.
type fixedLedger int64

func (n fixedLedger) Tenants() []tenant.Status {
	return []tenant.Status{{
		Name:   tenant.Name{Pool: "p"},
		Used:   tenant.Amounts{tenant.Groups: int64(n), tenant.Connections: int64(n)},
		Limits: tenant.Amounts{tenant.Groups: 10, tenant.Connections: 10},
	}}
}

func (fixedLedger) Budgets() (used, sizes tenant.Amounts) {
	return tenant.Amounts{tenant.Partitions: 5}, tenant.Amounts{tenant.Partitions: 10}
}

func newClusterServer(id kafka.BrokerID, peers Peers) *Server {
	d := fakeDeps()
	d.NodeID, d.Tenants = id, fixedLedger(3*id)
	d.Peers = func() Peers { return peers }
	d.Usage = func(time.Time, report.UsageFilter) report.Usage {
		return report.Usage{Summary: report.UsageSummary{ProduceRate: float64(id)}}
	}
	return New(Options{}, d, zap.NewNop())
}

func getFrom[T any](t *testing.T, s *Server, target string) (response T) {
	t.Helper()
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequest("GET", target, nil))
	if err := json.Unmarshal(w.Body.Bytes(), &response); err != nil {
		t.Fatalf("%s: %s: %v", target, w.Body, err)
	}
	return response
}

func TestTenantsOfAllBrokers(t *testing.T) {
	peers := &fakePeers{[]kafka.BrokerID{2, 3}, map[kafka.BrokerID]*Server{2: newClusterServer(2, nil)}}
	s := newClusterServer(1, peers)
	if own := getFrom[Tenants](t, s, "/v1/tenants"); own.Brokers != nil || own.Tenants[0].Resources[0].Used != 3 {
		t.Errorf("without brokers=all: got %+v, want 3 groups", own)
	}
	all := getFrom[Tenants](t, s, "/v1/tenants?brokers=all")
	if diff := cmp.Diff([]Holding{
		{Resource: "groups", Unit: "count", Used: 9, Limit: 10, Utilisation: 0.9},
		{Resource: "connections", Unit: "count", Used: 9, Limit: 10, Utilisation: 0.6, FullestBroker: new(kafka.BrokerID(2))},
	}, all.Tenants[0].Resources); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff(&Coverage{Included: []kafka.BrokerID{1, 2}, Missing: []MissingBroker{{3, "unreachable"}}}, all.Brokers); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]Holding{{Resource: "partitions", Unit: "count", Used: 5, Limit: 10, Utilisation: 0.5}}, all.Budgets); diff != "" {
		t.Error(diff)
	}
	peers.ids = peers.ids[:1]
	if missing := getFrom[Tenants](t, s, "/v1/tenants?brokers=all").Brokers.Missing; len(missing) != 1 || missing[0].ID != 3 {
		t.Errorf("after broker 3 lost its registration: got %v missing, want it", missing)
	}
}

func TestHistoryKeepsFifteenMinutesOfAllBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other := newClusterServer(2, nil)
		s := newClusterServer(1, &fakePeers{[]kafka.BrokerID{2}, map[kafka.BrokerID]*Server{2: other}})
		go other.recordHistory(t.Context())
		time.Sleep(time.Hour + time.Second)
		go s.recordHistory(t.Context())
		time.Sleep(time.Minute + time.Second)
		h := getFrom[History](t, s, "/v1/history?brokers=all")
		first, last := h.Samples[0], h.Samples[len(h.Samples)-1]
		if len(h.Samples) != 180 || first.Total.Produce != 2 || last.Total.Produce != 3 || h.AsOf.Sub(first.At).Round(time.Minute) != historyLength {
			t.Errorf("got %d samples from %+v to %+v, want 180 from a rate of 2 to 3", len(h.Samples), first, last)
		}
	})
}

func TestHealthLacksOnlyRegisteredBrokers(t *testing.T) {
	peers := &fakePeers{[]kafka.BrokerID{2, 3}, map[kafka.BrokerID]*Server{2: newClusterServer(2, nil)}}
	s := newClusterServer(1, peers)
	getFrom[Health](t, s, HealthPath)
	peers.ids = []kafka.BrokerID{3} // broker 2 was scaled in, and broker 3 hangs
	want := []string{"broker 3 is missing: unreachable"}
	if diff := cmp.Diff(want, getFrom[Health](t, s, HealthPath).Brokers.Warnings()); diff != "" {
		t.Errorf("warnings (-want +got):\n%s", diff)
	}
}
