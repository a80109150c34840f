package handlers

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"kaasd/internal/auth"
	"kaasd/internal/group"
	"kaasd/internal/metadata"
	"kaasd/internal/quota/model"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenant/tenantfile"
	"kaasd/internal/tenantplan"
)

// tenantBroker implements tenantconfig.Broker.
type tenantBroker struct{ h *Handlers }

func (b tenantBroker) Authorizer() auth.Authorizer { return b.h.Authorizer }

func (b tenantBroker) File() *tenantfile.Applier { return b.h.TenantFile }

func (b tenantBroker) HasPool(name string) bool {
	return b.h.FilePolicy != nil && b.h.FilePolicy().HasPool(name)
}

func (b tenantBroker) Status(name string) stored.Status {
	if b.h.TenantStatus == nil {
		return stored.Status{}
	}
	return b.h.TenantStatus(name)
}

func (b tenantBroker) State(ctx context.Context, m *metadata.Image) (tenantplan.State, error) {
	return b.h.planState(ctx, m, b.h.connections())
}

func (b tenantBroker) FindSubscriber(ctx context.Context, prefix string, topics []string) (name, topic string, err error) {
	q := group.SubscriberQuery{Prefix: prefix, Topics: topics}
	var found group.Subscriber
	if b.h.ClusterGroups == nil {
		found, err = b.h.Groups.FindSubscriber(q)
	} else {
		found, err = b.h.ClusterGroups.FindSubscriber(ctx, q)
	}
	return found.Group, found.Topic, err
}

// ClusterGroups searches the groups of all brokers.
type ClusterGroups interface {
	// FindSubscriber fails unless every coordinator responds.
	FindSubscriber(context.Context, group.SubscriberQuery) (group.Subscriber, error)
}

// planState returns the state for a plan. With an error, it lacks only what could not be listed.
func (h *Handlers) planState(ctx context.Context, m *metadata.Image, connections []tenantplan.Connection) (tenantplan.State, error) {
	s := tenantplan.State{
		Image: m, Now: time.Now().UnixMilli(), Declared: tenantBroker{h}.DeclaredUsers("*"), Connections: connections,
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

func (b tenantBroker) DeclaredUsers(patterns ...string) []string {
	h := b.h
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

// TenantPlan returns the effects of the configs that another broker proposes.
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
	return h.TenantConfig.Effects(ctx, m, edit)
}
