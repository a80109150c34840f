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

// MayDescribeToken reports whether the client may see a delegation token, including its secret. A
// requester or renewer in another stored tenant than the owner's also needs an ACL. That is because
// the token carries its owner's rights, and a tenant's admin can authenticate as any of its
// members.
func (c *Call) MayDescribeToken(t metadata.DelegationToken) bool {
	isForeign := auth.TenantOf(c.Image, c.Principal()) != c.Image.Tenants().OfUser(string(t.Owner))
	return t.IsManagedBy(c.Principal()) && !isForeign ||
		c.IsAuthorized(kafka.OpDescribe, kafka.Resource{Type: kafka.ResourceDelegationToken, Name: t.ID}) ||
		c.IsAuthorized(kafka.OpDescribeTokens, OwnerResource(t.Owner))
}
