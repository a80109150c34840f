package configapi

import (
	"slices"

	"kaasd/internal/auth"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenantplan"
)

var ownerProperty = metadata.Property{Type: metadata.String, Doc: "the tenant, pool or user whose limits the topic's records count against"}

// ownerEntries returns the config that shows a topic's owner, if keys name it. A topic can be
// shared with outsiders, so only operators and the owner itself get it. Members of a namespace do
// not need it.
func ownerEntries(c *request.Call, t *metadata.Topic, keys []string) []metadata.Entry {
	if c.Names != nil || !slices.Contains(keys, stored.OwnerConfig) {
		return nil
	}
	owner := c.Broker.Tenants.TenantOf(t.Name, t.Origin.RecordOwner())
	if owner.IsZero() || !c.IsOwnerOrOperator(t) {
		return nil
	}
	text := "user:" + owner.User
	if c.Image.Tenants().Get(owner.Pool) != nil {
		text = "tenant:" + owner.Pool
	} else if owner.Pool != "" {
		text = "pool:" + owner.Pool
	}
	v := metadata.Value{Name: stored.OwnerConfig, Text: text, Source: metadata.FromDefault}
	return []metadata.Entry{{Value: v, Property: &ownerProperty}}
}

var (
	importersProperty = metadata.Property{Type: metadata.String, Doc: "the tenants that import the topic and may read it, as JSON"}
	protectedProperty = metadata.Property{Type: metadata.String, Doc: "true if the topic's tenant protects it from deletion"}
)

// deletionEntries returns what a client should know before it deletes a topic, if keys name it.
func deletionEntries(c *request.Call, t *metadata.Topic, keys []string) (entries []metadata.Entry) {
	add := func(name, text string, p *metadata.Property) {
		v := metadata.Value{Name: name, Text: text, Source: metadata.FromDefault}
		entries = append(entries, metadata.Entry{Value: v, Property: p})
	}
	standard, hasACLs := c.Broker.Authorizer.(*auth.Standard)
	if hasACLs && slices.Contains(keys, stored.ImportersConfig) && c.IsOwnerOrOperator(t) {
		add(stored.ImportersConfig, tenantplan.ListOf(standard.Importers(t.Name)...).Encode(), &importersProperty)
	}
	if slices.Contains(keys, stored.ProtectedConfig) && c.Image.Tenants().OfName(t.Name).Protects(t.Name) {
		add(stored.ProtectedConfig, "true", &protectedProperty)
	}
	return entries
}

func topicConfigs(c *request.Call, name string, keys []string) ([]metadata.Entry, error) {
	if err := kafka.CheckTopicName(name); err != nil {
		return nil, err
	}
	t, ok := c.Topics().Topic(name)
	if !ok {
		return nil, request.ErrUnknownTopic
	}
	byName := slices.Concat(ownerEntries(c, t, keys), deletionEntries(c, t, keys), c.TotalEntries(t, keys))
	return append(c.Image.TopicConfigs(t), byName...), nil
}
