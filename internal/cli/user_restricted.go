package cli

import (
	"context"
	"strings"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/tenant/stored"
)

// restrictMember adds a user to the key restricted of its tenant, unless that covers it already.
func restrictMember(ctx context.Context, cluster *client.Cluster, user string) error {
	login, err := tenantadmin.LoadLogin(ctx, cluster)
	if err != nil {
		return err
	}
	t := login.Tenants.OfUser(user)
	switch {
	case t == nil:
		return exit.Usagef("--restricted: %q would not be a member of a tenant (see kaasd tenant list)", user)
	case t.IsAdmin(user):
		return exit.Usagef("--restricted: %q is an admin of tenant %s, and an admin cannot be restricted", user, t.Name)
	case t.Restricts(user):
		return nil
	case strings.ContainsAny(user, ",*[]") || user != strings.TrimSpace(user):
		return exit.Usagef(`--restricted: a list of users cannot hold %q (leave out commas, "*", brackets and outer spaces)`, user)
	}
	err = cluster.AppendClusterConfig(ctx, stored.ConfigName(t.Name, stored.KeyRestricted), user)
	return tenantadmin.ExplainUnknownKey(err)
}
