package usercmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/output"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/credstore"
)

// This file holds what the user commands say about the side effects of a change.

// fileUser returns a user's entry in a credentials file, or nil.
func fileUser(path, name string) *credstore.User {
	if snapshot := readSnapshot(path); snapshot != nil {
		return snapshot.Users[name]
	}
	return nil
}

func noteChangedPassword(a *app.App, name string) {
	a.Note("warning: clients of %s keep their connections, but cannot reconnect or re-authenticate with the old password, "+
		"and their retries can block other logins from their address (to rotate without an outage, move them to a second user)", name)
}

// noteReplacedLogin warns if a new credential has ended another kind of login. A user of the
// file has only one, and the default of --mechanism does not follow it.
func noteReplacedLogin(a *app.App, old *credstore.User, change credstore.Change) {
	var authType string
	switch {
	case change.Scram != nil:
		authType = strings.ToLower(change.Scram.Mechanism.String())
	case change.TLSCN != "":
		authType = credstore.AuthTLS
	case change.ServiceAccount != nil:
		authType = credstore.AuthServiceAccount
	}
	if old == nil || old.AuthType == "" || cmp.Or(authType, old.AuthType) == old.AuthType {
		return
	}
	hint := ""
	if old.Scram != nil && change.Scram != nil {
		hint = " (to keep it, pass --mechanism " + old.AuthType + ")"
	}
	a.Note("warning: %s now logs in with %s, and no longer with %s%s", old.Username, authType, old.AuthType, hint)
}

// noteRemovedEntry names what a user's entry held besides its credential.
func noteRemovedEntry(a *app.App, old *credstore.User) {
	if old == nil {
		return
	}
	var parts []string
	for _, k := range baseQuotaKeys {
		if v := old.AllQuotas()[k.Name]; v > 0 {
			parts = append(parts, k.Short+" "+k.Format(v))
		}
	}
	if len(old.ACLs) > 0 {
		parts = append(parts, output.Count(len(old.ACLs), "ACL", "ACLs"))
	}
	if len(parts) > 0 {
		a.Note("note: removed with the user's entry: %s", strings.Join(parts, ", "))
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
