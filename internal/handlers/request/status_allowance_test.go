package handlers

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/policy"
	"kaasd/internal/server"
	"kaasd/internal/tenant"
)

// withLimitedTeams gives the tenants shop and bank the same limit.
func withLimitedTeams(t *testing.T, key, value string) *fixture {
	r := newTenantFixture(t, func(s *setup) { s.tenants = tenant.New(zap.NewNop()) })
	for _, name := range []string{"shop", "bank"} {
		set := team(name, name)
		set.Configs[key] = value
		r.commit(set)
	}
	r.activateTenants()
	return r
}

func (r *fixture) activateTenants() {
	p := new(policy.Policy).WithStored(r.Metadata.Image().Tenants())
	r.Quotas.SetPolicy(p)
	r.Tenants.SetPolicy(p.Tenants())
}

func (r *fixture) statusSessionOf(user string) *peer {
	p := r.sessionOf(user)
	p.clientID = kafka.StatusClient
	return p
}

// openUntilRejected returns the connections that were served.
func openUntilRejected(connect func(user string) *peer, user string) (open []*peer) {
	for len(open) < 1000 {
		p := connect(user)
		if _, err := p.try(kafka.KeyMetadata, 1, &message.MetadataRequest{}); err != nil {
			p.session.End()
			break
		}
		open = append(open, p)
	}
	return open
}

func (r *fixture) ordinarySessionOf(user string) *peer { return r.sessionOf(user) }

func wantOpen(t *testing.T, what string, open []*peer, want int) []*peer {
	t.Helper()
	if len(open) != want {
		t.Fatalf("%s: got %d connections, want %d", what, len(open), want)
	}
	return open
}

func TestStatusConnectionsAreBoundedAndOutsideMaxConnections(t *testing.T) {
	r := withLimitedTeams(t, "max_connections", "3")
	for _, user := range []string{"shop", "bank"} {
		apps := wantOpen(t, "applications", openUntilRejected(r.ordinarySessionOf, user), 3)
		status := wantOpen(t, "status", openUntilRejected(r.statusSessionOf, user), tenant.MaxStatusConnections)
		wantOpen(t, "another member", openUntilRejected(r.statusSessionOf, user+".app"), 0)
		r.activateTenants()
		apps[0].session.End()
		wantOpen(t, "a restarted application", openUntilRejected(r.ordinarySessionOf, user), 1)
		status[0].session.End()
		wantOpen(t, "an application in the allowance", openUntilRejected(r.ordinarySessionOf, user), 0)
		wantOpen(t, "the next command", openUntilRejected(r.statusSessionOf, user), 1)
		if got := r.Tenants.Pool(user).Used[tenant.Connections]; got != 3 {
			t.Errorf("%s: the status shows %d connections, want 3", user, got)
		}
	}
}

func TestOnlySmallStatusRequestsPassThroughTheAllowance(t *testing.T) {
	r := withLimitedTeams(t, "max_connections", "1")
	openUntilRejected(r.ordinarySessionOf, "shop")
	passes := func(route *request.Route, padding int) bool {
		p := r.sessionOf("shop")
		defer p.session.End()
		p.send(kafka.KeyApiVersions, 3, &message.ApiVersionsRequest{ClientSoftwareName: kafka.StatusClient, ClientSoftwareVersion: "1"})
		_, err := p.exchange(append(p.frame(route.Key, route.Max, route.NewRequest()), make([]byte, padding)...))
		return err == nil
	}
	var passed []kafka.APIKey
	for _, route := range r.Routes.InOrder {
		if passes(route, 0) {
			passed = append(passed, route.Key)
		}
	}
	want := []kafka.APIKey{3, 17, 18, 32, 36, 48, 49, 50, 60}
	if !slices.Equal(passed, want) {
		t.Errorf("got %v, want %v", passed, want)
	}
	if passes(r.Routes.Find(kafka.KeyMetadata), request.MaxStatusFrame) {
		t.Error("a large request passed")
	}
}

func TestAllowanceComesOutOfTheTenantsFairLimit(t *testing.T) {
	const budget, fair = 200, 179 // beside one connection of a neighbor
	for _, neighborsGrow := range []bool{false, true} {
		r := withLimitedTeams(t, "produce", "1MiB")
		r.Tenants.SetBudget(tenant.Connections, tenant.Budget{Size: budget})
		r.sessionOf("bank").send(kafka.KeyMetadata, 1, &message.MetadataRequest{})
		wantOpen(t, "applications", openUntilRejected(r.ordinarySessionOf, "shop"), fair-tenant.MaxStatusConnections)
		for i := 0; neighborsGrow && i < 15; i++ {
			r.sessionOf("bank").send(kafka.KeyMetadata, 1, &message.MetadataRequest{})
		}
		status := wantOpen(t, "status", openUntilRejected(r.statusSessionOf, "shop"), tenant.MaxStatusConnections)
		if _, err := status[0].try(kafka.KeyListGroups, 0, &message.ListGroupsRequest{}); err == nil {
			t.Error("a connection left the allowance, and stayed above the fair limit")
		}
		// A small tenant has kept nothing free, so its allowance leaves the last connection to others.
		openUntilRejected(r.ordinarySessionOf, "alice")
		r.commit(team("ads", "ads"))
		r.activateTenants()
		openUntilRejected(r.statusSessionOf, "ads")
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
	wantOpen(t, "status", openUntilRejected(r.statusSessionOf, "alice"), 1)
}

func TestAllowanceHasItsOwnBoundedRequestTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const cost = 9 * time.Millisecond // and 1 ms for each request
		r := withLimitedTeams(t, "request", "2%")
		r.slowDown(kafka.KeyListGroups, 10*time.Second)
		r.slowDown(kafka.KeyDescribeConfigs, cost)
		// unthrottled counts the requests that a new connection sends without any wait.
		unthrottled := func(p *peer) (n int) {
			for ; n < 1000; n++ {
				frame := p.frame(kafka.KeyDescribeConfigs, 1, &message.DescribeConfigsRequest{})
				if held, _ := p.session.Admit(len(frame), frame); held != nil {
					return n
				}
				resp, err := p.session.Serve(p.ctx, &server.Request{Frame: frame, Received: time.Now()})
				if err != nil || resp.Mute != nil {
					return n
				}
			}
			return n
		}
		for _, user := range []string{"shop", "bank"} {
			r.sessionOf(user).send(kafka.KeyListGroups, 0, &message.ListGroupsRequest{})
			for range 40 { // the first connections of a debt are not held
				if n := unthrottled(r.sessionOf(user)); n != 0 {
					t.Fatalf("%s: an application sent %d requests, want 0", user, n)
				}
			}
			burst := unthrottled(r.statusSessionOf(user))
			reconnected := unthrottled(r.statusSessionOf(user))
			time.Sleep(20 * time.Second)
			later := unthrottled(r.statusSessionOf(user))
			if burst != 101 || reconnected != 0 || later < 20 || later > 21 {
				t.Errorf("%s: got %d requests, %d after reconnecting and %d after 20 s, want 101, 0 and 20", user, burst, reconnected, later)
			}
		}
	})
}

// Admission can mute a connection for long, and it must not be outside the fair limit meanwhile.
func TestConnectionIsCountedAsItLeavesTheAllowance(t *testing.T) {
	r := withLimitedTeams(t, "produce", "1MiB")
	p := r.statusSessionOf("shop")
	p.send(kafka.KeyMetadata, 1, &message.MetadataRequest{})
	frame := p.frame(kafka.KeyListGroups, 0, &message.ListGroupsRequest{})
	_, err := p.session.Admit(len(frame), frame)
	own, total := r.Tenants.Pool("shop").Used[tenant.Connections], r.Tenants.Total(tenant.Connections)
	if err != nil || own != 1 || total != 1 {
		t.Errorf("got %d of %d connections and error %v, want 1 of 1", own, total, err)
	}
}
