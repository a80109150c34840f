package configapi

import (
	"slices"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
)

var userStatusProperty = metadata.Property{Type: metadata.String, Doc: "the caller's own use of this broker, as JSON"}

// asksForUserStatus reports whether a request names that config and nothing else, which bounds the work and the
// response that a login without any permission can cause.
func asksForUserStatus(c *request.Call, resources []message.DescribeConfigsResource) bool {
	if len(resources) != 1 || c.Broker.UserStatus == nil {
		return false
	}
	r := resources[0]
	return isOwnBroker(c, configResource{r.ResourceType, r.ResourceName}) &&
		slices.Equal(r.ConfigurationKeys, []string{stored.UserStatusConfig})
}

// userStatusEntries returns the caller's own status. A login needs no permission, unless a DENY rule covers it.
// Clients without a login do need one, because unrelated clients share that name.
func userStatusEntries(c *request.Call, r configResource, _ []string) ([]metadata.Entry, error) {
	client := c.TenantClient()
	isOperator := c.IsAuthorized(kafka.OpDescribeConfigs, kafka.Cluster)
	isDenied := client.ACLs == nil || client.ACLs.Denies(c.Image, client.Caller, kafka.OpDescribeConfigs, kafka.Cluster)
	if !isOperator && (isDenied || !client.LoggedIn) {
		return nil, c.Deny(kafka.OpDescribeConfigs, r.acl())
	}
	status := c.Broker.UserStatus(client.Principal.Name)
	status.SeesTenants = isOperator || auth.TenantOf(c.Image, client.Principal) != nil
	v := metadata.Value{Name: stored.UserStatusConfig, Text: status.Encode(), Source: metadata.FromDefault}
	return []metadata.Entry{{Value: v, Property: &userStatusProperty}}, nil
}
