package cli

import (
	"context"
	"fmt"
	"strings"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/kafka"
)

// This file holds what commands say about a user's tenant, and about a change to one.

// noteTenantLimits names the limits that the user of an entity shares with its tenant. They are
// no client quotas, so the quota APIs do not list them.
func (a *app) noteTenantLimits(ctx context.Context, cluster *client.Cluster, e clientquota.Entity) {
	for _, component := range e {
		if component.Type != kafka.EntityUser || component.Name == nil {
			continue
		}
		t := tenantadmin.TenantOf(ctx, cluster, *component.Name)
		if t == nil {
			return
		}
		var limits []string
		for _, key := range []string{"produce", "fetch", "request"} {
			if value := t.Configs[key]; value != "" {
				limits = append(limits, key+"="+value)
			}
		}
		relation := "is a member of tenant " + t.Name
		if len(limits) > 0 {
			relation = fmt.Sprintf("shares %s with tenant %s", strings.Join(limits, " and "), t.Name)
		}
		a.noteOnce(fmt.Sprintf("note: user %s %s (kaasd tenant describe %s shows its use, and who is throttled)",
			*component.Name, relation, t.Name))
	}
}

// noteChangedNames warns when running applications must use other names after a change.
func (a *app) noteChangedNames(change tenantadmin.Change) {
	old, next := change.Old, change.New
	switch {
	case old == nil || old.Names.Prefix() == next.Names.Prefix():
	case next.Names == nil:
		a.note("note: members of %s must now use the full names of topics, groups and transactional IDs", next.Name)
	case old.Names == nil:
		a.note(`note: members of %s must now write "orders" for the topic %sorders, and likewise for groups and transactional IDs`,
			next.Name, next.Prefix)
	default:
		a.note("note: nothing is renamed, so members of %s now see what begins with %q instead of %q", next.Name, next.Prefix, old.Prefix)
	}
}

// leftByUser returns notes on what stays when a user's credentials are removed. Call it before
// that, because the user may be the caller.
func leftByUser(ctx context.Context, cluster *client.Cluster, user string) (notes []string) {
	if held := tenantadmin.HeldBy(ctx, cluster, user); held != "" {
		notes = append(notes, "these remain, and apply to a new user of that name: "+held)
	}
	if t := tenantadmin.TenantOf(ctx, cluster, user); t != nil {
		notes = append(notes, fmt.Sprintf("tenant %s remains with its topics, groups and other users "+
			"(kaasd tenant delete %[1]s --dry-run lists them)", t.Name))
	}
	return notes
}

// leftByFileUser is leftByUser without a connection to the broker.
const leftByFileUser = "topics, groups, a tenant or pool, and ACLs and quotas from the Kafka API remain " +
	"(kaasd tenant delete removes a whole team)"
