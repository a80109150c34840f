package request_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/policy"
	"kaasd/internal/server"
	"kaasd/internal/tenant"
)

// withLimitedTeams gives the tenants shop and bank the same limit.
func withLimitedTeams(t *testing.T, key, value string) *Fixture {
	r := NewTenantFixture(t, func(s *Setup) { s.Tenants = tenant.New(zap.NewNop()) })
	for _, name := range []string{"shop", "bank"} {
		set := Team(name, name)
		set.Configs[key] = value
		r.Commit(set)
	}
	activateTenants(r)
	return r
}

func activateTenants(r *Fixture) {
	p := new(policy.Policy).WithStored(r.Metadata.Image().Tenants())
	r.Quotas.SetPolicy(p)
	r.Tenants.SetPolicy(p.Tenants())
}

func statusSessionOf(r *Fixture, user string) *Peer {
	p := r.SessionOf(user)
	p.ClientID = kafka.StatusClient
	return p
}

// openUntilRejected returns the connections that were served.
func openUntilRejected(r *Fixture, connect func(*Fixture, string) *Peer, user string) (open []*Peer) {
	for len(open) < 1000 {
		p := connect(r, user)
		if _, err := p.Try(kafka.KeyMetadata, 1, &message.MetadataRequest{}); err != nil {
			p.Session.End()
			break
		}
		open = append(open, p)
	}
	return open
}

func ordinarySessionOf(r *Fixture, user string) *Peer { return r.SessionOf(user) }

func wantOpen(t *testing.T, what string, open []*Peer, want int) []*Peer {
	t.Helper()
	if len(open) != want {
		t.Fatalf("%s: got %d connections, want %d", what, len(open), want)
	}
	return open
}

func TestStatusConnectionsAreBoundedAndOutsideMaxConnections(t *testing.T) {
	r := withLimitedTeams(t, "max_connections", "3")
	for _, user := range []string{"shop", "bank"} {
		apps := wantOpen(t, "applications", openUntilRejected(r, ordinarySessionOf, user), 3)
		status := wantOpen(t, "status", openUntilRejected(r, statusSessionOf, user), tenant.MaxStatusConnections)
		wantOpen(t, "another member", openUntilRejected(r, statusSessionOf, user+".app"), 0)
		activateTenants(r)
		apps[0].Session.End()
		wantOpen(t, "a restarted application", openUntilRejected(r, ordinarySessionOf, user), 1)
		status[0].Session.End()
		wantOpen(t, "an application in the allowance", openUntilRejected(r, ordinarySessionOf, user), 0)
		wantOpen(t, "the next command", openUntilRejected(r, statusSessionOf, user), 1)
		if got := r.Tenants.Pool(user).Used[tenant.Connections]; got != 3 {
			t.Errorf("%s: the status shows %d connections, want 3", user, got)
		}
	}
}

func TestOnlySmallStatusRequestsPassThroughTheAllowance(t *testing.T) {
	r := withLimitedTeams(t, "max_connections", "1")
	openUntilRejected(r, ordinarySessionOf, "shop")
	passes := func(route *request.Route, padding int) bool {
		p := r.SessionOf("shop")
		defer p.Session.End()
		p.Send(kafka.KeyApiVersions, 3, &message.ApiVersionsRequest{ClientSoftwareName: kafka.StatusClient, ClientSoftwareVersion: "1"})
		_, err := p.Exchange(append(p.Frame(route.Key, route.Max, route.NewRequest()), make([]byte, padding)...))
		return err == nil
	}
	var passed []kafka.APIKey
	for _, route := range r.Routes() {
		if passes(route, 0) {
			passed = append(passed, route.Key)
		}
	}
	want := []kafka.APIKey{3, 17, 18, 32, 36, 48, 49, 50, 60}
	if !slices.Equal(passed, want) {
		t.Errorf("got %v, want %v", passed, want)
	}
	if passes(r.Route(kafka.KeyMetadata), request.MaxStatusFrame) {
		t.Error("a large request passed")
	}
}

func TestAllowanceComesOutOfTheTenantsFairLimit(t *testing.T) {
	const budget, fair = 200, 179 // beside one connection of a neighbor
	for _, neighborsGrow := range []bool{false, true} {
		r := withLimitedTeams(t, "produce", "1MiB")
		r.Tenants.SetBudget(tenant.Connections, tenant.Budget{Size: budget})
		r.SessionOf("bank").Send(kafka.KeyMetadata, 1, &message.MetadataRequest{})
		wantOpen(t, "applications", openUntilRejected(r, ordinarySessionOf, "shop"), fair-tenant.MaxStatusConnections)
		for i := 0; neighborsGrow && i < 15; i++ {
			r.SessionOf("bank").Send(kafka.KeyMetadata, 1, &message.MetadataRequest{})
		}
		status := wantOpen(t, "status", openUntilRejected(r, statusSessionOf, "shop"), tenant.MaxStatusConnections)
		if _, err := status[0].Try(kafka.KeyListGroups, 0, &message.ListGroupsRequest{}); err == nil {
			t.Error("a connection left the allowance, and stayed above the fair limit")
		}
		// A small tenant has kept nothing free, so its allowance leaves the last connection to others.
		openUntilRejected(r, ordinarySessionOf, "alice")
		r.Commit(Team("ads", "ads"))
		activateTenants(r)
		openUntilRejected(r, statusSessionOf, "ads")
		if got := r.Tenants.Total(tenant.Connections); got != budget-1 {
			t.Errorf("got %d connections in all, want %d", got, budget-1)
		}
	}
}

func TestPoolOfThePolicyFileHasNoAllowance(t *testing.T) {
	r := withLimitedTeams(t, "produce", "1MiB")
	pool := policy.Pool{Name: "p", Users: []policy.Pattern{"alice"}}
	pool.Limits = tenant.Limits{Weight: 1, Max: tenant.Amounts{tenant.Connections: 1}}
	p := &policy.Policy{Pools: []policy.Pool{pool}}
	r.Quotas.SetPolicy(p)
	r.Tenants.SetPolicy(p.Tenants())
	wantOpen(t, "status", openUntilRejected(r, statusSessionOf, "alice"), 1)
}

func TestAllowanceHasItsOwnBoundedRequestTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const cost = 9 * time.Millisecond // and 1 ms for each request
		r := withLimitedTeams(t, "request", "2%")
		slowDown(r, kafka.KeyListGroups, 10*time.Second)
		slowDown(r, kafka.KeyDescribeConfigs, cost)
		// unthrottled counts the requests that a new connection sends without any wait.
		unthrottled := func(p *Peer) (n int) {
			for ; n < 1000; n++ {
				frame := p.Frame(kafka.KeyDescribeConfigs, 1, &message.DescribeConfigsRequest{})
				if held, _ := p.Session.Admit(len(frame), frame); held != nil {
					return n
				}
				resp, err := p.Session.Serve(p.Ctx, &server.Request{Frame: frame, Received: time.Now()})
				if err != nil || resp.Mute != nil {
					return n
				}
			}
			return n
		}
		for _, user := range []string{"shop", "bank"} {
			r.SessionOf(user).Send(kafka.KeyListGroups, 0, &message.ListGroupsRequest{})
			for range 40 { // the first connections of a debt are not held
				if n := unthrottled(r.SessionOf(user)); n != 0 {
					t.Fatalf("%s: an application sent %d requests, want 0", user, n)
				}
			}
			burst := unthrottled(statusSessionOf(r, user))
			reconnected := unthrottled(statusSessionOf(r, user))
			time.Sleep(20 * time.Second)
			later := unthrottled(statusSessionOf(r, user))
			if burst != 101 || reconnected != 0 || later < 20 || later > 21 {
				t.Errorf("%s: got %d requests, %d after reconnecting and %d after 20 s, want 101, 0 and 20", user, burst, reconnected, later)
			}
		}
	})
}

// Admission can mute a connection for long, and it must not be outside the fair limit meanwhile.
func TestConnectionIsCountedAsItLeavesTheAllowance(t *testing.T) {
	r := withLimitedTeams(t, "produce", "1MiB")
	p := statusSessionOf(r, "shop")
	p.Send(kafka.KeyMetadata, 1, &message.MetadataRequest{})
	frame := p.Frame(kafka.KeyListGroups, 0, &message.ListGroupsRequest{})
	_, err := p.Session.Admit(len(frame), frame)
	own, total := r.Tenants.Pool("shop").Used[tenant.Connections], r.Tenants.Total(tenant.Connections)
	if err != nil || own != 1 || total != 1 {
		t.Errorf("got %d of %d connections and error %v, want 1 of 1", own, total, err)
	}
}
