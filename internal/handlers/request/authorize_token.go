package request

import (
	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// OwnerResource returns the resource whose ACLs cover the tokens of an owner (KIP-373).
func OwnerResource(owner metadata.Name) kafka.Resource {
	return kafka.Resource{Type: kafka.ResourceUser, Name: kafka.User(string(owner)).String()}
}

// MayDescribeToken needs an ACL to show a token across the border of a stored tenant, even to its
// requester or a renewer. The token carries its owner's rights, and a tenant's admin can
// authenticate as a member.
func (c *Call) MayDescribeToken(t metadata.DelegationToken) bool {
	isForeign := auth.TenantOf(c.Image, c.Principal()) != c.Image.Tenants().OfUser(string(t.Owner))
	return t.IsManagedBy(c.Principal()) && !isForeign ||
		c.IsAuthorized(kafka.OpDescribe, kafka.Resource{Type: kafka.ResourceDelegationToken, Name: t.ID}) ||
		c.IsAuthorized(kafka.OpDescribeTokens, OwnerResource(t.Owner))
}
