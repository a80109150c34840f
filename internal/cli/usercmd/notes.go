package usercmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"kaasd/internal/admin"
	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/output"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/config"
	"kaasd/internal/credstore"
	"kaasd/internal/input/duration"
	"kaasd/internal/input/textfile"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/report"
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

// noteObserved says if a changed quota is only observed. It returns the enforced quotas that the change
// sets or removes.
func noteObserved(a *app.App, path, name string, change credstore.Change) (enforced map[string]float64) {
	if !change.ChangesQuotas() {
		return nil
	}
	enforced = maps.Clone(change.Quotas)
	u := fileUser(path, name)
	if u == nil {
		return enforced
	}
	isObserved := u.Rates != nil && u.Rates.Observe
	changesRate := false
	for _, key := range []string{kafka.ProducerByteRate, kafka.ConsumerByteRate} {
		changesRate = changesRate || change.Quotas[key] > 0
		if isObserved {
			delete(enforced, key)
		} else if change.Observe != nil && u.Quotas[key] > 0 {
			enforced[key] = u.Quotas[key]
		}
	}
	if isObserved && changesRate && change.Observe == nil {
		a.Note("note: the produce and fetch quotas of %s are only observed (to enforce them, add --mode enforce)", name)
	}
	if change.Observe != nil && !isObserved && u.Rates != nil && u.Rates.Burst > time.Second {
		a.Note("note: %s may first use up a burst of %s of its rate, so throttling can begin later", name, duration.Format(u.Rates.Burst))
	}
	return enforced
}

// noteOverride names the changed quotas that the user's override hides, if the broker responds. The
// broker need not have loaded the change yet.
func noteOverride(a *app.App, ctx context.Context, h *client.HTTP, user string, changed map[string]float64) {
	ctx, cancel := context.WithTimeout(ctx, app.BrokerUsersTimeout)
	defer cancel()
	var resolution admin.Resolution
	if _, err := h.GetJSON(ctx, app.ResolvePath+"?user="+url.QueryEscape(user), &resolution); err != nil {
		return
	}
	for i, r := range resolution.Quotas {
		if r.Expiry == nil || r.Limit == nil {
			continue
		}
		key, _ := clientquota.Lookup(r.Quota)
		if _, isChanged := changed[key.Name]; isChanged {
			a.Note("note: until %s, %s has %s %s from kaasd quota set --for",
				output.LocalTime(r.Expiry.At), user, key.Short, key.Format(*r.Limit))
		}
		resolution.Quotas[i].Limit = nil // only an override beneath it lasts, or hides other keys
	}
	isOverridden := func(r report.Resolution) bool {
		_, found := r.UserOverride()
		return found
	}
	if !slices.ContainsFunc(resolution.Quotas, isOverridden) {
		return
	}
	var status admin.Status
	_, err := h.GetJSON(ctx, "/v1/status", &status)
	hidesAllKeys := err == nil && status.QuotaModel != config.KafkaModel
	var applied []string
	for _, r := range resolution.Quotas {
		key, _ := clientquota.Lookup(r.Quota)
		wanted, isChanged := changed[key.Name]
		override, found := r.UserOverride()
		switch {
		case !isChanged || override == wanted:
		case found:
			applied = append(applied, key.Short+" "+key.Format(override))
		case hidesAllKeys:
			applied = append(applied, "no "+key.Short+" quota")
		}
	}
	if len(applied) > 0 {
		a.Note("note: an override hides this change, so %s still has %s; to remove it, run: kaasd quota unset --user %s --all",
			user, strings.Join(applied, " and "), textfile.ShellQuote(user))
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
