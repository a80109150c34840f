package peercheck

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/cluster/peer"
	"kaasd/internal/cluster/peer/peertest"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/kafka"
)

const grace = time.Minute

// fixture is three brokers whose rounds the test runs. It observes broker 0.
type fixture struct {
	t        *testing.T
	nodes    []*peer.Node
	brokers  []*registry.Broker
	checkers []*Checker
	values   []string
	logs     *observer.ObservedLogs
	now      time.Time
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t, nodes: peertest.Start(t, 3), values: []string{"a", "a", "a"}, now: time.Now()}
	for i, node := range f.nodes {
		core, logs := observer.New(zap.WarnLevel)
		if i == 0 {
			f.logs = logs
		}
		f.brokers = append(f.brokers, &registry.Broker{ID: kafka.BrokerID(i), QuotaModel: "user"})
		f.checkers = append(f.checkers, New(Options{
			Peers: node, Brokers: func() []*registry.Broker { return f.brokers },
			Access:   Access{Enabled: true, SuperUsers: []string{"User:a", "User:b"}},
			Subjects: []Subject{{Name: "file", Grace: grace, Value: func() string { return f.values[i] }}},
		}, zap.New(core), nil))
	}
	return f
}

// expect runs a round on each broker, and checks the differences of the first.
func (f *fixture) expect(want ...string) {
	f.t.Helper()
	f.now = f.now.Add(time.Second)
	for _, c := range f.checkers {
		c.round(f.t.Context(), f.now)
	}
	var got []string
	for _, d := range f.checkers[0].Differences() {
		got = append(got, fmt.Sprint(d.Subject, d.Brokers))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		f.t.Fatalf("differences (-want +got):\n%s", diff)
	}
}

func TestOnlyLastingDifferencesAreReported(t *testing.T) {
	f := newFixture(t)
	f.expect()
	f.values = []string{"b", "a", "a"} // a change reaches broker 0 a round earlier
	f.expect()
	f.values = []string{"b", "b", "b"}
	f.expect()

	f.values = []string{"c", "b", ""}
	f.expect()
	f.expect("file[1]")
	if n := f.logs.Len(); n != 0 {
		t.Errorf("got %d warnings within the grace period, want none", n)
	}
	f.now = f.now.Add(grace)
	f.expect("file[1]")
	if n := f.logs.FilterField(zap.String("setting", "file")).FilterField(zap.Int32("broker", 1)).Len(); n != 1 {
		t.Errorf("got %d warnings after the grace period, want 1", n)
	}

	f.values[0] = "b"
	f.expect()
}

func TestDifferenceOutlastsFailedCallsButNotTheBroker(t *testing.T) {
	f := newFixture(t)
	f.expect()
	f.values[0] = "b"
	f.expect()
	f.expect("file[1 2]")
	ping.Handle(f.nodes[1], func(context.Context, struct{}) (report, error) { return report{}, errors.New("down") })
	f.expect("file[1 2]")
	f.brokers = f.brokers[:2]
	f.expect("file[1]")
}

func TestKnownDifferenceIncludesStoppedBrokers(t *testing.T) {
	f := newFixture(t)
	differing := []kafka.BrokerID{1, 7}
	f.checkers[0].subjects = append(f.checkers[0].subjects, Subject{Name: "stored", Differing: func() []kafka.BrokerID { return differing }})
	f.expect()
	f.expect("stored[1 7]")
	differing = nil
	f.expect()
}

func TestAccessAndQuotaSettingsAreCompared(t *testing.T) {
	f := newFixture(t)
	f.checkers[1].opts.Access.SuperUsers = []string{"User:b", "User:a"}
	f.checkers[2].opts.Access.SuperUsers = []string{"User:a"}
	f.expect()
	f.brokers[1].QuotaModel = "kafka"
	f.expect("super.users[2]")
	f.expect("super.users[2]", "quota.model[1]")
}

func TestConcealDependsOnKeyAndValue(t *testing.T) {
	a := Conceal([]byte("key"), "a")
	if a != Conceal([]byte("key"), "a") || a == Conceal([]byte("key"), "b") || a == Conceal([]byte("other"), "a") {
		t.Error("want equal results for equal inputs only")
	}
}

func TestLackingNeedsNoRound(t *testing.T) {
	f := newFixture(t)
	want := func(ids ...kafka.BrokerID) {
		t.Helper()
		if diff := cmp.Diff(ids, f.checkers[0].Lacking(t.Context(), "file", f.brokers)); diff != "" {
			t.Errorf("lacking brokers (-want +got):\n%s", diff)
		}
	}
	f.values = []string{"b", "a", "b"}
	want(1)
	f.values[1] = "b"
	want()
	ping.Handle(f.nodes[2], func(context.Context, struct{}) (report, error) { return report{}, errors.New("down") })
	want(2)
}
