package cli

import (
	"context"
	"slices"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenant/tenantfile"
)

// This file holds what commands say about the brokers' tenants.file, and what finishes its changes.

// warnAboutTenantFile names what the file has not applied: of the given tenants, or else of all.
func (a *app) warnAboutTenantFile(ctx context.Context, cluster *client.Cluster, tenants ...string) {
	s, err := tenantadmin.FileStatus(ctx, cluster)
	if err != nil {
		a.note("warning: cannot read the state of the tenant file: %v", err)
	}
	if s.Error != "" {
		a.note("warning: changes to the tenant file are not active: %s", s.Error)
	}
	for _, p := range s.Pending {
		if len(tenants) == 0 || slices.Contains(tenants, p.Tenant) {
			a.note("warning: %s", p)
		}
	}
	if s.Omitted > 0 {
		a.note("warning: %d more tenants are pending (the broker's /v1/status lists all)", s.Omitted)
	}
}

// printFileDifferences prints nothing for a tenant that the file does not declare.
func (a *app) printFileDifferences(differences []tenantfile.Difference) {
	if differences == nil {
		return
	}
	a.printLine("")
	if len(differences) == 0 {
		a.printLine("its keys are as the tenant file declares them")
	}
	for _, d := range differences {
		if d.InFile == "" {
			a.printLine("%s differs from the tenant file, which does not set it", d.Key)
		} else {
			a.printLine("%s differs from the tenant file, which has %s", d.Key, tenantValue(d.Key, d.InFile))
		}
	}
}

// onlyEntries returns the entries that --only names.
func onlyEntries(entries []*stored.Tenant, names []string) ([]*stored.Tenant, error) {
	// An unset shell variable must not extend --adopt to all tenants.
	if len(names) == 0 {
		return nil, exit.Usagef("--only must not be empty")
	}
	for _, name := range names {
		if !slices.ContainsFunc(entries, func(t *stored.Tenant) bool { return t.Name == name }) {
			return nil, exit.Usagef("--only: the file has no tenant %q", name)
		}
	}
	return slices.DeleteFunc(entries, func(t *stored.Tenant) bool { return !slices.Contains(names, t.Name) }), nil
}
