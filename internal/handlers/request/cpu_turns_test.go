package request_test

import (
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/limit/turns"
	"kaasd/internal/quota/report"
)

func TestWhoseTurnsAConnectionTakes(t *testing.T) {
	r := withLimitedTeams(t, "weight", "3")
	expect := func(c *Peer, clientID string, want turns.Tenant) {
		t.Helper()
		c.ClientID = clientID
		c.Get(kafka.KeyListGroups, 4, &message.ListGroupsRequest{}, &message.ListGroupsResponse{})
		if got := c.Session.Tenant(); got != want {
			t.Errorf("client %s: got %+v, want %+v", clientID, got, want)
		}
	}
	shop, bank := r.SessionOf("shop"), r.SessionOf("bank")
	expect(shop, "cart", turns.Tenant{Pool: "shop", Weight: 3})
	expect(r.SessionOf("shop.ci"), "loader", turns.Tenant{Pool: "shop", Weight: 3})
	expect(r.SessionOf("alice"), "script", turns.Tenant{User: "alice", Weight: 1})
	expect(r.Connect(PlainListener), "kcat", turns.Tenant{User: kafka.Anonymous.Name, ClientID: "kcat", Weight: 1})

	heavier := Team("shop", "shop")
	heavier.Configs["weight"] = "5"
	r.Commit(heavier)
	activateTenants(r)
	expect(shop, "cart", turns.Tenant{Pool: "shop", Weight: 5})
	expect(bank, "ledger", turns.Tenant{Pool: "bank", Weight: 3})
}

func TestWaitShowsOnlyForItsTenantAndApplication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := withLimitedTeams(t, "weight", "1")
		connect := func(user, clientID string) *Peer {
			c := r.SessionOf(user)
			c.ClientID = clientID
			c.Get(kafka.KeyListGroups, 4, &message.ListGroupsRequest{}, &message.ListGroupsResponse{})
			return c
		}
		expect := func(name string, want turns.Waiting) {
			t.Helper()
			reports := report.TenantReports{Held: r.Tenants.Pool(name)}
			reports.Pool, reports.Applications = r.Quotas.PoolUsage(time.Now(), name)
			status := reports.Status()
			if status.Waiting != want || status.Applications[0].Waiting != want {
				t.Errorf("%s: got %+v, want it and its first application to show %v", name, status, want)
			}
			for _, a := range status.Applications {
				mistaken := a.Application != "loader-*" && a.Waiting.Share > 0
				if mistaken || a.ThrottledShare > 0 {
					t.Errorf("%s: got %+v, want no throttle, and a wait only for the loader", name, a)
				}
			}
		}
		connect("bank", "loader-2")
		connect("shop", "cart")
		connect("shop", "loader-1")
		end := connect("shop", "loader-2").Session.BeginWait(turns.ForDisk)
		time.Sleep(5500 * time.Millisecond)
		end()
		time.Sleep(500 * time.Millisecond)
		expect("shop", turns.Waiting{For: "disk", Share: 0.5})
		expect("bank", turns.Waiting{})
		time.Sleep(11 * time.Second)
		expect("shop", turns.Waiting{})
		if got := r.Tenants.Pool("shop").Counters.Waited[turns.ForDisk]; got != 5500*time.Millisecond {
			t.Errorf("got a total of %v, want 5.5s", got)
		}
	})
}
