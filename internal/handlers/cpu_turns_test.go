package handlers

import (
	"testing"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/turns"
)

func TestWhoseTurnsAConnectionTakes(t *testing.T) {
	r := withLimitedTeams(t, "weight", "3")
	expect := func(c *peer, clientID string, want turns.Tenant) {
		t.Helper()
		c.clientID = clientID
		c.get(kafka.KeyListGroups, 4, &message.ListGroupsRequest{}, &message.ListGroupsResponse{})
		if got := c.session.Tenant(); got != want {
			t.Errorf("client %s: got %+v, want %+v", clientID, got, want)
		}
	}
	shop, bank := r.sessionOf("shop"), r.sessionOf("bank")
	expect(shop, "cart", turns.Tenant{Pool: "shop", Weight: 3})
	expect(r.sessionOf("shop.ci"), "loader", turns.Tenant{Pool: "shop", Weight: 3})
	expect(r.sessionOf("alice"), "script", turns.Tenant{User: "alice", Weight: 1})
	expect(r.connect(plainListener), "kcat", turns.Tenant{User: kafka.Anonymous.Name, ClientID: "kcat", Weight: 1})

	heavier := team("shop", "shop")
	heavier.Configs["weight"] = "5"
	r.commit(heavier)
	r.activateTenants()
	expect(shop, "cart", turns.Tenant{Pool: "shop", Weight: 5})
	expect(bank, "ledger", turns.Tenant{Pool: "bank", Weight: 3})
}
