package handlers

import (
	"encoding/json"
	"slices"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenantplan"
)

var ownerProperty = metadata.Property{Type: metadata.String, Doc: "the tenant, pool or user whose limits the topic's records count against"}

// ownerEntries returns the owner of a topic if keys name it. A topic can be shared with outsiders,
// so only operators and the owner itself get it. A namespace has no use for it.
func (c *call) ownerEntries(t *metadata.Topic, keys []string) []metadata.Entry {
	if c.names != nil || !slices.Contains(keys, stored.OwnerConfig) {
		return nil
	}
	owner := c.h.Tenants.TenantOf(t.Name, t.Origin.RecordOwner())
	if owner.IsZero() || !c.isOwnerOrOperator(t) {
		return nil
	}
	text := "user:" + owner.User
	if c.image.Tenants().Get(owner.Pool) != nil {
		text = "tenant:" + owner.Pool
	} else if owner.Pool != "" {
		text = "pool:" + owner.Pool
	}
	v := metadata.Value{Name: stored.OwnerConfig, Text: text, Source: metadata.FromDefault}
	return []metadata.Entry{{Value: v, Property: &ownerProperty}}
}

func (c *call) isOwnerOrOperator(t *metadata.Topic) bool {
	if c.names != nil {
		return !c.isImport(t.Name)
	}
	owner := c.h.Tenants.TenantOf(t.Name, t.Origin.RecordOwner())
	isOwner := !owner.IsZero() && owner == c.h.Tenants.TenantOf("", c.owner())
	return isOwner || c.isAuthorized(kafka.OpDescribeConfigs, kafka.Cluster)
}

var (
	importersProperty = metadata.Property{Type: metadata.String, Doc: "the tenants that import the topic and may read it, as JSON"}
	protectedProperty = metadata.Property{Type: metadata.String, Doc: "true if the topic's tenant protects it from deletion"}
)

// deletionEntries returns what a client should know before it deletes a topic, if keys name it.
func (c *call) deletionEntries(t *metadata.Topic, keys []string) (entries []metadata.Entry) {
	add := func(name, text string, p *metadata.Property) {
		v := metadata.Value{Name: name, Text: text, Source: metadata.FromDefault}
		entries = append(entries, metadata.Entry{Value: v, Property: p})
	}
	standard, hasACLs := c.h.Authorizer.(*auth.Standard)
	if hasACLs && slices.Contains(keys, stored.ImportersConfig) && c.isOwnerOrOperator(t) {
		add(stored.ImportersConfig, tenantplan.ListOf(standard.Importers(t.Name)...).Encode(), &importersProperty)
	}
	if slices.Contains(keys, stored.ProtectedConfig) && c.image.Tenants().OfName(t.Name).Protects(t.Name) {
		add(stored.ProtectedConfig, "true", &protectedProperty)
	}
	return entries
}

var totalProperty = metadata.Property{Type: metadata.String, Doc: "the total retention of the topic's tenant or broker, as JSON"}

// totalEntries returns the total retention of a topic if keys name it. An outsider does not learn a
// tenant's total, unless it may change the topic's retention, as a copy does.
func (c *call) totalEntries(t *metadata.Topic, keys []string) []metadata.Entry {
	if !slices.Contains(keys, stored.TopicTotalConfig) {
		return nil
	}
	total := c.image.TotalOf(t)
	if total.Bytes == 0 {
		return nil
	}
	if total.Tenant != "" && !c.isOwnerOrOperator(t) && !c.isAuthorized(kafka.OpAlterConfigs, kafka.TopicResource(t.Name)) {
		return nil
	}
	text, _ := json.Marshal(total) // it has no field that can fail
	v := metadata.Value{Name: stored.TopicTotalConfig, Text: string(text), Source: metadata.FromDefault}
	return []metadata.Entry{{Value: v, Property: &totalProperty}}
}
