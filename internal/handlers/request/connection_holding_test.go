package request_test

import (
	"testing"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

func TestConnectionCountsForTheTenantOfItsLastRequest(t *testing.T) {
	r := NewFixture(t, WithPools(tenant.Amounts{}))
	p := r.ConnectWithID("a")
	p.Send(kafka.KeyApiVersions, 0, &message.ApiVersionsRequest{})
	r.ExpectHeld(tenant.Connections, 1, 0)
	p.ClientID = "b"
	p.Send(kafka.KeyApiVersions, 0, &message.ApiVersionsRequest{})
	r.ExpectHeld(tenant.Connections, 0, 1)
}

func TestOneTenantLeavesConnectionsForAnother(t *testing.T) {
	r := NewFixture(t, WithPools(tenant.Amounts{}), func(s *Setup) {
		s.Credentials = `{"users":[{"username":"ann","authType":"plain","plainPassword":"ann-secret"}]}`
	})
	r.Tenants.SetBudget(tenant.Connections, tenant.Budget{Size: 11})
	served := func(clientID string) bool {
		_, err := r.ConnectWithID(clientID).Try(kafka.KeyApiVersions, 0, &message.ApiVersionsRequest{})
		return err == nil
	}
	served("b")
	for range 20 {
		served("a")
	}
	r.ExpectHeld(tenant.Connections, 9, 1)

	login := r.Connect(SASLListener)
	login.ClientID = "a"
	Handshake(login, 1, auth.Plain)
	if resp := Authenticate(login, 2, "\x00ann\x00ann-secret"); resp.ErrorCode != kafka.NoError || !login.Last.Close {
		t.Errorf("login of a: got %s and Close=%v, want a response and then the end", resp.ErrorCode, login.Last.Close)
	}
	r.Tenants.SetBudget(tenant.Connections, tenant.Budget{Size: 12})
	if !served("b") {
		t.Error("b's second connection is rejected")
	}
}

// A rejected connection must not turn on the fair rule for a lone tenant.
func TestRejectedConnectionIsNoTenant(t *testing.T) {
	r := NewFixture(t, WithPools(tenant.Amounts{}))
	r.Tenants.SetBudget(tenant.Connections, tenant.Budget{Size: 0})
	if _, err := r.ConnectWithID("a").Try(kafka.KeyApiVersions, 0, &message.ApiVersionsRequest{}); err == nil {
		t.Fatal("a's connection is served")
	}
	r.Tenants.SetBudget(tenant.Connections, tenant.Budget{Size: 1})
	r.ConnectWithID("b").Send(kafka.KeyApiVersions, 0, &message.ApiVersionsRequest{})
	r.ExpectHeld(tenant.Connections, 0, 1)
}
