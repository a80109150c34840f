package quotaapi

import (
	"slices"
	"strconv"
	"strings"

	"go.uber.org/zap"

	"kaasd/internal/handlers/request"
	"kaasd/internal/input/textfile"
	"kaasd/internal/kafka"
	"kaasd/internal/quota"
	"kaasd/internal/quota/model"
)

// maxAuditedParts limits the components of an entity in the audit log.
const maxAuditedParts = 8

// maxForecasts limits the entries of a request whose audit lines have a forecast, so that a large one is not delayed.
const maxForecasts = 100

// auditQuota logs an applied, validated or rejected quota change.
func auditQuota(c *request.Call, r quota.Result, validateOnly bool, forecast zap.Field) {
	name := func() string { return entityName(r.Components) }
	if r.Err != nil {
		c.AuditRejected("quota change rejected", "entity", name, r.Err)
		return
	}
	fields := append(c.LogFields(), zap.String("entity", name()))
	if !r.End.IsZero() {
		fields = append(fields, zap.Time("end", r.End))
	}
	if len(r.Ended) > 0 {
		fields = append(fields, zap.Strings("ends_expiring", r.Ended))
	}
	switch {
	case validateOnly:
		c.Broker.Audit.Info("quota change validated, not applied", append(fields, zap.Any("old", r.Old), zap.Any("new", r.New))...)
	default:
		c.Broker.Audit.Info("quota changed", append(fields, zap.Any("old", r.Old), zap.Any("new", r.New), forecast)...)
		warnOfSurprises(c, r, fields)
		if c.Broker.Clustered() && c.Broker.Quotas.HasLocalOverrides() && !r.OnlyExpiring {
			c.Broker.Audit.Warn("the quota change holds on this broker only, until it restarts "+
				"(kaasd quota set sends it to each broker; quota.model=kafka stores it for all)", fields...)
		}
	}
}

// warnOfSurprises logs where an applied change does less or more than it asks. The response cannot say so.
func warnOfSurprises(c *request.Call, r quota.Result, fields []zap.Field) {
	warn := func(text string, more ...zap.Field) { c.Broker.Log.Warn(text, slices.Concat(fields, more)...) }
	if r.Mistake != "" {
		warn("the quota probably limits nobody", zap.String("reason", r.Mistake))
	}
	if r.KeptByFile != "" {
		warn("the quota still applies, because it comes from the " + r.KeptByFile + ": change it there")
	}
	if c.Broker.Quotas.HasLocalOverrides() && r.New[kafka.RequestPercentage] != r.Old[kafka.RequestPercentage] && r.New[kafka.RequestPercentage] > 0 {
		warn("the request quota is stored, but not enforced; set quota.model=kafka to enforce it")
	}
	for _, q := range r.Lifted {
		warn("the user has no limit of this kind, because the override hides the file's quota",
			zap.String("key", q.Key), zap.Float64("hidden", q.Value), zap.String("source", q.File),
			zap.String("to_restore", "kaasd quota unset --user "+textfile.ShellQuote(q.User)+" --all"))
	}
}

// entityName formats an entity as the CLI does, such as "user alice, client-id c1" or
// "user-default". Truncated parts end in "~".
func entityName(parts []model.Component) string {
	names := make([]string, 0, maxAuditedParts)
	parts = slices.Clone(parts)
	slices.SortStableFunc(parts, func(a, b model.Component) int { return rank(a.Type) - rank(b.Type) })
	for i, part := range parts {
		if i == maxAuditedParts {
			names = append(names, "~")
			break
		}
		kind := quoteIfNeeded(request.Truncate(part.Type, request.MaxAuditedName))
		if part.Name == nil {
			names = append(names, strings.TrimSuffix(kind, "-id")+"-default")
			continue
		}
		names = append(names, kind+" "+quoteIfNeeded(request.Truncate(*part.Name, request.MaxAuditedName)))
	}
	return strings.Join(names, ", ")
}

// rank returns the sort position of an entity type.
func rank(kind string) int {
	if i := slices.Index([]string{kafka.EntityUser, kafka.EntityClientID, kafka.EntityClientIDPrefix, kafka.EntityIP}, kind); i >= 0 {
		return i
	}
	return maxAuditedParts
}

// quoteIfNeeded quotes a name that would be ambiguous in a list of components.
func quoteIfNeeded(name string) string {
	quoted := strconv.Quote(name)
	if name == "" || len(quoted) != len(name)+2 || strings.ContainsAny(name, " ,") {
		return quoted
	}
	return name
}
