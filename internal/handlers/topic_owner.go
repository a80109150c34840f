package handlers

import (
	"slices"

	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
)

var ownerProperty = metadata.Property{Type: metadata.String, Doc: "the tenant, pool or user whose limits the topic's records count against"}

// ownerEntries returns the owner of a topic if keys name it. A topic can be shared with outsiders,
// so only operators and the owner itself get it. In a namespace, no topic has another owner.
func (c *call) ownerEntries(t *metadata.Topic, keys []string) []metadata.Entry {
	if c.names != nil || !slices.Contains(keys, stored.OwnerConfig) {
		return nil
	}
	owner := c.h.Tenants.TenantOf(t.Name, t.Origin.RecordOwner())
	isOwner := owner == c.h.Tenants.TenantOf("", c.owner())
	if owner.IsZero() || !isOwner && !c.isAuthorized(kafka.OpDescribeConfigs, kafka.Cluster) {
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
