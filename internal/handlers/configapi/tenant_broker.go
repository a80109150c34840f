package configapi

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"kaasd/internal/auth"
	"kaasd/internal/group"
	"kaasd/internal/handlers/request"
	"kaasd/internal/metadata"
	"kaasd/internal/quota/model"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenant/tenantfile"
	"kaasd/internal/tenantplan"
)

// tenantBroker implements tenantconfig.Broker.
type tenantBroker struct{ broker *request.Broker }

func (b tenantBroker) Authorizer() auth.Authorizer { return b.broker.Authorizer }

func (b tenantBroker) File() *tenantfile.Applier { return b.broker.TenantFile }

func (b tenantBroker) HasPool(name string) bool {
	return b.broker.FilePolicy != nil && b.broker.FilePolicy().HasPool(name)
}

func (b tenantBroker) Status(name string) stored.Status {
	if b.broker.TenantStatus == nil {
		return stored.Status{}
	}
	return b.broker.TenantStatus(name)
}

func (b tenantBroker) State(ctx context.Context, m *metadata.Image) (tenantplan.State, error) {
	return planState(ctx, b.broker, m, connectedClients(b.broker))
}

func (b tenantBroker) FindSubscriber(ctx context.Context, prefix string, topics []string) (name, topic string, err error) {
	q := group.SubscriberQuery{Prefix: prefix, Topics: topics}
	var found group.Subscriber
	if b.broker.ClusterGroups == nil {
		found, err = b.broker.Groups.FindSubscriber(q)
	} else {
		found, err = b.broker.ClusterGroups.FindSubscriber(ctx, q)
	}
	return found.Group, found.Topic, err
}

// planState returns the state for a plan. With an error, it lacks only what could not be listed.
func planState(ctx context.Context, broker *request.Broker, m *metadata.Image, connections []tenantplan.Connection) (tenantplan.State, error) {
	s := tenantplan.State{
		Image: m, Now: time.Now().UnixMilli(), Declared: tenantBroker{broker}.DeclaredUsers("*"), Connections: connections,
		HasUnlisted: len(broker.CertificateListeners)+len(broker.BearerValidators) > 0,
	}
	s.Authorizer, _ = broker.Authorizer.(*auth.Standard)
	if broker.FilePolicy != nil {
		s.Policy = *broker.FilePolicy()
	}
	quotas, quotasErr := broker.Quotas.Describe(model.Filter{})
	for _, q := range quotas {
		e := model.EntityOf(q.Components)
		isInMemory := broker.Quotas.HasLocalOverrides() && broker.Quotas.HasOverride(e.User.Name)
		q := m.Quota(e)
		s.Quotas = append(s.Quotas, tenantplan.Quota{Entity: e, Declared: !isInMemory && len(q.Values)+len(q.Expiring) == 0})
	}
	groups, groupsErr := broker.Groups.List(ctx, "")
	for _, g := range groups {
		s.Groups = append(s.Groups, g.Name)
	}
	s.ShareTopics = map[string][]string{}
	for _, group := range m.ConfiguredGroups() {
		if m.GroupConfig(group).Share.CopyFailed {
			s.ShareTopics[group] = broker.Groups.For(group).ShareTopics(group)
		}
	}
	ids, idsErr := broker.Transactions.List("")
	for _, d := range ids {
		s.TransactionalIDs = append(s.TransactionalIDs, d.ID)
	}
	return s, cmp.Or(quotasErr, groupsErr, idsErr)
}

func (b tenantBroker) DeclaredUsers(patterns ...string) []string {
	broker := b.broker
	names := slices.Collect(broker.Credentials().Names().Matching(patterns...))
	for _, users := range broker.SASL.Static.Scram {
		names = slices.AppendSeq(names, maps.Keys(users))
	}
	for _, users := range broker.PlainUsers {
		names = slices.AppendSeq(names, maps.Keys(users))
	}
	return names
}

// connectedClients returns the distinct clients that are connected.
func connectedClients(broker *request.Broker) []tenantplan.Connection {
	if broker.Sessions == nil {
		return nil
	}
	found := map[tenantplan.Connection]bool{}
	for other := range broker.Sessions {
		s, ok := other.(*request.Session)
		if !ok || !s.Established() {
			continue
		}
		l := s.Login()
		isExternal := l == nil || !l.SASL // anonymous, or by certificate
		if l != nil && l.Token != nil && l.DelegationTokenID() == "" {
			isExternal = true // by bearer token
		}
		found[tenantplan.Connection{Caller: s.Caller(), External: isExternal}] = true
	}
	return slices.Collect(maps.Keys(found))
}
