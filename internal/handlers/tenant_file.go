package handlers

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenant/tenantfile"
	"kaasd/internal/tenantplan"
	"kaasd/internal/watch"
)

// This file stores what tenants.file declares, and describes the state of that file.

// ClusterPlan merges the TenantPlan of all live brokers.
type ClusterPlan func(context.Context, tenantplan.Request) (tenantplan.Plan, error)

// StoreFileTenants implements tenantfile.Broker.Store, with the checks of kaasd tenant apply.
func (h *Handlers) StoreFileTenants(ctx context.Context, path string, updates tenantfile.Updates, planOf ClusterPlan) error {
	edit, _, err := h.planFileTenants(h.Metadata.Image(), updates)
	if err != nil {
		return asObstacle(err)
	}
	var plan tenantplan.Plan
	if tenantplan.HasEffects(edit) {
		plan, err = planOf(ctx, tenantplan.Request{Configs: updates.Values()})
		if err != nil {
			return err
		}
	}
	if err := obstacleIn(plan.Effects); err != nil {
		return err
	}
	if err := h.checkUnsubscribed(ctx, edit); err != nil {
		return asObstacle(err)
	}
	_, err = h.Metadata.Update(ctx, func(d *metadata.Draft) error {
		_, changes, err := h.planFileTenants(&d.Image, updates)
		if err != nil {
			return err
		}
		return d.Add(changes...)
	})
	if err != nil {
		return asObstacle(err)
	}
	h.auditTenantEdit(edit, []zap.Field{zap.String("file", path)})
	audit := watch.NewAudit(h.audit, path)
	defer audit.Close()
	for _, e := range plan.Effects {
		audit.Log("effect of a tenant change", zap.String("tenant", e.Tenant), zap.String("kind", string(e.Kind)),
			zap.String("effect", e.Applied()))
	}
	return nil
}

// planFileTenants is planTenants for the file. It has a change for each update, because
// FromFile changes even if no key does.
func (h *Handlers) planFileTenants(m *metadata.Image, updates tenantfile.Updates) (stored.Edit, []metadata.Change, error) {
	for _, u := range updates {
		// A paused controller would otherwise undo what a later version of the file has applied.
		if m.Tenants().Get(u.Entry.Name) != u.Old {
			return stored.Edit{}, nil, tenantfile.ErrOutdated
		}
	}
	edit, changes, err := h.editTenants(m, updates.Values(), time.Now(), nil)
	if err != nil {
		return edit, nil, err
	}
	changes = slices.DeleteFunc(changes, func(c metadata.Change) bool {
		_, isReplaced := c.(metadata.TenantSet)
		return isReplaced
	})
	for _, u := range updates {
		next := edit.Next.Get(u.Entry.Name)
		changes = append(changes, metadata.TenantSet{Name: next.Name, Configs: next.Configs, FromFile: u.FromFile()})
	}
	return edit, changes, nil
}

// asObstacle tells a rejected change from a failure to store it.
func asObstacle(err error) error {
	if code := kafka.CodeOf(err); code == kafka.InvalidConfig || code == kafka.PolicyViolation {
		return &tenantfile.Obstacle{Cause: tenantfile.Rejected, Reason: kafka.MessageOf(err)}
	}
	return err
}

// obstacleIn returns an error for the effects that need the operator's consent.
func obstacleIn(effects []tenantplan.Effect) error {
	o := &tenantfile.Obstacle{Cause: tenantfile.Takeover}
	var reasons []string
	for _, e := range effects {
		// The command stops only for a user who is connected. But none is at startup, and a retry
		// would succeed while a producer reconnects.
		diverts := e.DivertsRecords()
		takesOver := e.Flag != "" && !e.Declared
		if diverts {
			e.Flag = tenantplan.FlagRedirect
			o.Cause = tenantfile.Diversion
		}
		if e.Flag != "" && !slices.Contains(o.Flags, e.Flag) {
			o.Flags = append(o.Flags, e.Flag)
		}
		if diverts || takesOver {
			reasons = append(reasons, e.String())
		}
	}
	if len(reasons) == 0 {
		return nil
	}
	o.Reason = strings.Join(reasons, "; ")
	return o
}

// checkUndeclared rejects the deletion of a tenant that the file would create again. The code
// is not InvalidConfig, at which kaasd tenant delete of 0.4.0 would go on to remove data.
func (h *Handlers) checkUndeclared(t *stored.Tenant) error {
	if _, isDeclared := h.TenantFile.Differences(t); isDeclared {
		return kafka.Errorf(kafka.PolicyViolation, "tenants.file declares tenant %q (remove its entry first)", t.Name)
	}
	return nil
}

var tenantFileProperty = metadata.Property{Type: metadata.String, Doc: "what tenants.file has not applied, as JSON"}

// tenantFileConfig returns the config with a key, if it is one that describes the file.
func (c *call) tenantFileConfig(key string) []metadata.Entry {
	if c.h.TenantFile == nil {
		return nil
	}
	v := metadata.Value{Name: key, Source: metadata.FromDefault}
	name, last, _ := stored.SplitConfigName(key)
	switch t := c.image.Tenants().Get(name); {
	case key == tenantfile.StatusConfig:
		v.Text = c.h.TenantFile.Status().Encode()
	case t != nil && last == tenantfile.DifferencesKey:
		differences, isDeclared := c.h.TenantFile.Differences(t)
		if !isDeclared {
			return nil
		}
		text, _ := json.Marshal(differences) // cannot fail for strings
		v.Text = string(text)
	default:
		return nil
	}
	return []metadata.Entry{{Value: v, Property: &tenantFileProperty}}
}
