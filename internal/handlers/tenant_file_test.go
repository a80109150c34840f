package handlers

import (
	"context"
	"errors"
	"testing"

	"kaasd/internal/tenant/tenantfile"
	"kaasd/internal/tenantplan"
)

func TestFileTenantsAreNotStoredOnAnOutdatedOrPartialCheck(t *testing.T) {
	r := newTenantFixture(t)
	p := r.sessionOf("admin")
	wantStart(t, "create", alterBroker(p, "", "@a.users=a,kim"), "0 ")
	entry, err := tenantfile.ParseTenant("a", map[string]string{"users": "a,kim,lee"})
	if err != nil {
		t.Fatal(err)
	}
	store := func(meanwhile func() error) error {
		updates := tenantfile.Updates{{Old: r.Metadata.Image().Tenants().Get("a"), Entry: entry}}
		return r.StoreFileTenants(t.Context(), "f", updates, func(context.Context, tenantplan.Request) (tenantplan.Plan, error) {
			return tenantplan.Plan{}, meanwhile()
		})
	}

	err = store(func() error {
		wantStart(t, "remove kim", alterBroker(p, "", "@a.users=a"), "0 ")
		return nil
	})
	if !errors.Is(err, tenantfile.ErrOutdated) {
		t.Errorf("after a change: got %v, want %v", err, tenantfile.ErrOutdated)
	}
	if err := store(func() error { return context.DeadlineExceeded }); err == nil {
		t.Error("got no error, although a broker has not responded")
	}
	wantList(t, "users", r.Metadata.Image().Tenants().Get("a").Users, "a")
	if err := store(func() error { return nil }); err != nil {
		t.Fatal(err)
	}
	wantList(t, "users", r.Metadata.Image().Tenants().Get("a").Users, "a", "kim", "lee")
}
