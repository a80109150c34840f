package handlers

import (
	"slices"
	"strconv"
	"strings"

	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	"kaasd/internal/input/textfile"
	"kaasd/internal/kafka"
	"kaasd/internal/quota"
	"kaasd/internal/quota/model"
)

// AlterClientQuotas (key 49, KIP-546): v0-1, flexible from v1. Changes apply to existing
// connections before the response is sent. The kafka quota model also persists them; if
// that fails, nothing changes and the valid entries get KAFKA_STORAGE_ERROR. Each entry
// is written to the audit log.
//
// Differs from Kafka: if an entity appears twice, none of its entries is applied (Kafka
// applies the first). Results are in request order. Package quota documents the
// differences of each model. A tenant's admin may change its members' byte rates and, in the
// kafka model, remove other keys that are not set. The entity type client-id-prefix is Redpanda's.
func (h *Handlers) alterClientQuotas(c *call, req *message.AlterClientQuotasRequest) (*message.AlterClientQuotasResponse, error) {
	if err := checkItemCount(len(req.Entries)); err != nil {
		return nil, err
	}
	admin, err := c.authorizeAdmin(kafka.OpAlterConfigs)
	if err != nil {
		return c.rejectQuotas(req, err), nil
	}
	var results []quota.Result
	if admin != nil {
		results = h.Quotas.AlterAsAdmin(c.quotaAlterContext(), c.now, alterations(req), req.ValidateOnly, c.quotaTenant)
	} else {
		results = h.Quotas.Alter(c.quotaAlterContext(), c.now, alterations(req), req.ValidateOnly)
	}
	resp := &message.AlterClientQuotasResponse{Entries: []message.AlterClientQuotasResponseEntry{}}
	for _, r := range results {
		var err error
		if r.Err != nil {
			err = r.Err
		}
		c.auditQuota(r, req.ValidateOnly)
		resp.Entries = append(resp.Entries, message.AlterClientQuotasResponseEntry{
			ErrorCode: c.code(err), ErrorMessage: errorMessage(err), Entity: responseEntity(r.Components),
		})
	}
	return resp, nil
}

func alterations(req *message.AlterClientQuotasRequest) []quota.Alteration {
	all := make([]quota.Alteration, 0, len(req.Entries))
	for _, e := range req.Entries {
		a := quota.Alteration{Components: entity(e)}
		for _, op := range e.Ops {
			a.Ops = append(a.Ops, model.Op{Key: op.Key, Value: op.Value, Remove: op.Remove})
		}
		all = append(all, a)
	}
	return all
}

func entity(e message.AlterClientQuotasEntry) []model.Component {
	var parts []model.Component
	for _, part := range e.Entity {
		parts = append(parts, model.Component{Type: part.EntityType, Name: part.EntityName})
	}
	return parts
}

func responseEntity(parts []model.Component) []message.AlterClientQuotasResponseEntity {
	out := make([]message.AlterClientQuotasResponseEntity, 0, len(parts))
	for _, part := range parts {
		out = append(out, message.AlterClientQuotasResponseEntity{EntityType: part.Type, EntityName: part.Name})
	}
	return out
}

// rejectQuotas fails every entry with err, including duplicates.
func (c *call) rejectQuotas(req *message.AlterClientQuotasRequest, err error) *message.AlterClientQuotasResponse {
	rejection := kafka.Errorf(kafka.CodeOf(err), "%s", kafka.MessageOf(err))
	resp := &message.AlterClientQuotasResponse{Entries: []message.AlterClientQuotasResponseEntry{}}
	for _, e := range req.Entries {
		r := quota.Result{Components: entity(e), Err: rejection}
		c.auditQuota(r, req.ValidateOnly)
		resp.Entries = append(resp.Entries, message.AlterClientQuotasResponseEntry{
			ErrorCode: c.code(err), ErrorMessage: errorMessage(err), Entity: responseEntity(r.Components),
		})
	}
	return resp
}

// auditQuota logs an applied, validated or rejected quota change.
func (c *call) auditQuota(r quota.Result, validateOnly bool) {
	name := func() string { return entityName(r.Components) }
	if r.Err != nil {
		c.auditRejected("quota change rejected", "entity", name, r.Err)
		return
	}
	fields := append(c.logFields(), zap.String("entity", name()))
	switch {
	case validateOnly:
		c.h.audit.Info("quota change validated, not applied", append(fields, zap.Any("old", r.Old), zap.Any("new", r.New))...)
	default:
		c.h.audit.Info("quota changed", append(fields, zap.Any("old", r.Old), zap.Any("new", r.New))...)
		for _, q := range c.h.Quotas.Lifted(r) {
			c.h.log.Warn("the user has no limit of this kind, because the override hides the file's quota", append(fields,
				zap.String("key", q.Key), zap.Float64("hidden", q.Value), zap.String("source", q.File),
				zap.String("to_restore", "kaasd quota unset --user "+textfile.ShellQuote(q.User)+" --all"))...)
		}
		if c.h.clustered() && c.h.Quotas.HasLocalOverrides() {
			c.h.audit.Warn("the quota change holds on this broker only, until it restarts "+
				"(kaasd quota set sends it to each broker; quota.model=kafka stores it for all)", fields...)
		}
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
		kind := quoteIfNeeded(truncate(part.Type, maxAuditedName))
		if part.Name == nil {
			names = append(names, strings.TrimSuffix(kind, "-id")+"-default")
			continue
		}
		names = append(names, kind+" "+quoteIfNeeded(truncate(*part.Name, maxAuditedName)))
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
