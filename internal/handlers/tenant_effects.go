package handlers

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/quota/model"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenantplan"
)

// This file gives package tenantplan the state of this broker.

// maxAuditedEffects bounds the log lines of one change.
const maxAuditedEffects = 100

// TenantEffects returns what an edit of the tenants of m does, as far as this broker knows. It does
// not validate the edit. It may wait for a coordinator, so it must not run inside a metadata update.
func (h *Handlers) TenantEffects(ctx context.Context, m *metadata.Image, edit stored.Edit) (tenantplan.Plan, error) {
	if !tenantplan.HasEffects(edit) {
		return tenantplan.Plan{}, nil
	}
	s, err := h.planState(ctx, m, h.connections())
	if err != nil {
		return tenantplan.Plan{}, err
	}
	return tenantplan.Make(s, edit, ""), nil
}

// TenantPlan is TenantEffects for the configs that another broker proposes.
func (h *Handlers) TenantPlan(ctx context.Context, req tenantplan.Request) (tenantplan.Plan, error) {
	if h.clustered() {
		if err := h.Metadata.CatchUp(ctx); err != nil {
			return tenantplan.Plan{}, err
		}
	}
	m := h.Metadata.Image()
	edit, err := m.Tenants().Edit(req.Configs)
	if err != nil {
		return tenantplan.Plan{}, err
	}
	return h.TenantEffects(ctx, m, edit)
}

// planState returns the state for a plan. With an error, it lacks only what could not be listed.
func (h *Handlers) planState(ctx context.Context, m *metadata.Image, connections []tenantplan.Connection) (tenantplan.State, error) {
	s := tenantplan.State{
		Image: m, Now: time.Now().UnixMilli(), Declared: h.declaredUsers("*"), Connections: connections,
		HasUnlisted: len(h.CertificateListeners)+len(h.BearerValidators) > 0,
	}
	s.Authorizer, _ = h.Authorizer.(*auth.Standard)
	if h.FilePolicy != nil {
		s.Policy = *h.FilePolicy()
	}
	quotas, quotasErr := h.Quotas.Describe(model.Filter{})
	for _, q := range quotas {
		e := model.EntityOf(q.Components)
		isInMemory := h.Quotas.HasLocalOverrides() && h.Quotas.HasOverride(e.User.Name)
		s.Quotas = append(s.Quotas, tenantplan.Quota{Entity: e, Declared: !isInMemory && len(m.Quota(e).Values) == 0})
	}
	groups, groupsErr := h.Groups.List(ctx, "")
	for _, g := range groups {
		s.Groups = append(s.Groups, g.Name)
	}
	s.ShareTopics = map[string][]string{}
	for _, group := range m.ConfiguredGroups() {
		if m.GroupConfig(group).Share.CopyFailed {
			s.ShareTopics[group] = h.Groups.For(group).ShareTopics(group)
		}
	}
	ids, idsErr := h.Transactions.List("")
	for _, d := range ids {
		s.TransactionalIDs = append(s.TransactionalIDs, d.ID)
	}
	return s, cmp.Or(quotasErr, groupsErr, idsErr)
}

// declaredUsers returns the users of the credentials file and the settings, some of them twice.
// Of the file's users, it takes only those that match a pattern.
func (h *Handlers) declaredUsers(patterns ...string) []string {
	names := slices.Collect(h.Credentials().Names().Matching(patterns...))
	for _, users := range h.SASL.Static.Scram {
		names = slices.AppendSeq(names, maps.Keys(users))
	}
	for _, users := range h.PlainUsers {
		names = slices.AppendSeq(names, maps.Keys(users))
	}
	return names
}

// connections returns the distinct clients that are connected.
func (h *Handlers) connections() []tenantplan.Connection {
	if h.Sessions == nil {
		return nil
	}
	found := map[tenantplan.Connection]bool{}
	for other := range h.Sessions {
		s, ok := other.(*session)
		if !ok || !s.Established() {
			continue
		}
		l := s.login.Load()
		isExternal := l == nil || l.externalKind() == certificateLogin || l.externalKind() == bearerTokenLogin
		found[tenantplan.Connection{Caller: s.caller(), External: isExternal}] = true
	}
	return slices.Collect(maps.Keys(found))
}

// awaitPlanSlot lets one operator and one tenant's admin plan at a time. Plans then use little of the
// broker's CPU and memory, and admins cannot keep an operator waiting.
func (c *call) awaitPlanSlot(ctx context.Context) (release func(), err error) {
	c.releaseSlot()
	defer c.addWait(time.Now())
	slot := c.h.adminPlanSlot
	if c.isAuthorized(kafka.OpAlter, kafka.Cluster) {
		slot = c.h.operatorPlanSlot
	}
	return func() { slot.Release(1) }, slot.Acquire(ctx, 1)
}

// auditEffects logs what a stored edit does. connections are those from before it closed any.
func (c *call) auditEffects(e stored.Edit, connections []tenantplan.Connection) {
	if !tenantplan.HasEffects(e) {
		return
	}
	ctx := context.WithoutCancel(c.ctx) // a client that hangs up must not escape the log
	release, _ := c.awaitPlanSlot(ctx)
	defer release()
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	s, err := c.h.planState(ctx, c.h.Metadata.Image(), connections)
	if err != nil {
		c.h.audit.Warn("the effects of a tenant change lack groups or transactional IDs", zap.Error(err))
	}
	for _, effect := range tenantplan.Make(s, e, "").Summary(maxAuditedEffects).Effects {
		c.h.audit.Info("effect of a tenant change", zap.Stringer("principal", c.principal()),
			zap.String("tenant", effect.Tenant), zap.String("kind", string(effect.Kind)), zap.String("effect", effect.Applied()))
	}
}
