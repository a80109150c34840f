package quotacmd

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"kaasd/internal/admin"
	"kaasd/internal/cli/app"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/input/textfile"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
	"kaasd/internal/tenant"
)

// bindingNotes names the other limits that keep the clients of an entity from reaching the byte rates that alt sets.
func (t *quotaTarget) bindingNotes(ctx context.Context, alt clientquota.Alteration) (notes []string) {
	names := url.Values{}
	for _, c := range alt.Entity {
		switch {
		case c.Name == nil:
		case c.Type == kafka.EntityUser:
			names.Set("user", *c.Name)
		case c.Type == kafka.EntityClientID:
			names.Set("client_id", *c.Name)
		}
	}
	if len(names) == 0 || len(alt.SetKeys()) == 0 || t.IsOther {
		return nil
	}
	limits := t.otherLimits(ctx, names)
	for _, c := range alt.Changes {
		key, _ := clientquota.Lookup(c.Key)
		for _, l := range limits {
			isOwn := l.Scope == report.ScopeQuota && !outranks(l.Level, alt.Entity)
			if c.New == nil || l.Quota != key.Short || l.Mode != policy.ModeEnforce || isOwn || l.Limit >= *c.New && !l.throttles {
				continue
			}
			if note := bindingNote(l.AppliedLimit, key); !slices.Contains(notes, note) {
				notes = append(notes, note)
			}
		}
	}
	return notes
}

// outranks reports whether a quota at a level takes precedence over one of e. Only a user's
// quota is checked, whose clients can have their own.
func outranks(level string, e clientquota.Entity) bool {
	return e.IsUser() && slices.Contains([]string{"user+client-id", "user+client-id-prefix"}, level)
}

type otherLimit struct {
	report.AppliedLimit
	throttles bool // one of the clients, at present
}

// otherLimits returns the limits of the clients with the given names, as far as the caller can read them.
func (t *quotaTarget) otherLimits(ctx context.Context, names url.Values) (limits []otherLimit) {
	if t.http == nil {
		return t.tenantLimits(ctx, names.Get("user"))
	}
	var r admin.Resolution
	if names.Has("user") {
		_, _ = t.http.GetJSON(ctx, app.ResolvePath+"?"+names.Encode(), &r) // the notes are optional
	}
	for _, l := range r.Shared {
		if l.Scope == report.ScopeBroker {
			l.Limit = l.Total // a share grows as others leave it unused
		}
		if l.Scope != report.ScopeTopic { // the list has all rules, whichever topics the clients use
			limits = append(limits, otherLimit{AppliedLimit: l})
		}
	}
	var usage report.Usage
	_, _ = t.http.GetJSON(ctx, "/v1/usage?sort=throttle&limit=100&"+names.Encode(), &usage)
	for _, c := range usage.Clients {
		for _, traffic := range []report.ClientTraffic{c.Produce, c.Fetch} {
			if l := traffic.Limit; l != nil && (traffic.ThrottledShare > 0 || l.Scope != report.ScopeBroker) {
				limits = append(limits, otherLimit{*l, traffic.ThrottledShare > 0})
			}
		}
	}
	return limits
}

// tenantLimits returns the byte rates of a user's stored tenant, which the Kafka API shows.
func (t *quotaTarget) tenantLimits(ctx context.Context, user string) (limits []otherLimit) {
	of := tenantadmin.TenantOf(ctx, t.Cluster, user)
	if of == nil || of.Configs["mode"] == policy.ModeObserve {
		return nil
	}
	for _, key := range []clientquota.Key{clientquota.Produce, clientquota.Fetch} {
		if rate, err := tenant.ParseByteRate(of.Configs[key.Short]); err == nil {
			limits = append(limits, otherLimit{
				Quota: key.Short, Scope: report.ScopePool, Name: of.Name, Limit: rate, Mode: policy.ModeEnforce, Source: report.SourceOverride,
			})
		}
	}
	return limits
}

func bindingNote(l report.AppliedLimit, key clientquota.Key) string {
	name, limit, remedy := "pool "+l.Name, key.Format(l.Limit)+" for all its clients together", "raise it in the policy file"
	switch {
	case l.Scope == report.ScopeQuota:
		name, limit, remedy = "a quota of higher precedence", key.Format(l.Limit)+" for "+l.SharedBy, "see kaasd quota describe"
	case l.Scope == report.ScopeTopic:
		name = "topic rule " + l.Name
	case l.Scope == report.ScopeBroker:
		name, limit, remedy = "the broker total", "a share of "+key.Format(l.Total), "see kaasd quota top"
	case l.Source == report.SourceOverride:
		name = "tenant " + l.Name
		remedy = fmt.Sprintf("the operator can raise it with kaasd tenant set %s --%s", textfile.ShellQuote(l.Name), key.Short)
	}
	return fmt.Sprintf("warning: %s still limits %s to %s (%s)", name, key.Short, limit, remedy)
}
