package handlers

import (
	"slices"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// DescribeDelegationToken (key 41, KIP-48, KIP-373): v1-3, flexible from v2. As in Kafka,
// the response includes the HMACs, and Owners also matches requesters and renewers.
func (h *Handlers) describeDelegationToken(c *call, req *message.DescribeDelegationTokenRequest) (*message.DescribeDelegationTokenResponse, error) {
	if err := c.checkTokenRequest(); err != nil {
		return &message.DescribeDelegationTokenResponse{ErrorCode: c.code(err)}, nil
	}
	owners := map[metadata.Name]bool{}
	for _, p := range req.Owners {
		if p.PrincipalType == kafka.PrincipalUser {
			owners[metadata.Name(p.PrincipalName)] = true
		}
	}
	requested := func(name metadata.Name) bool { return req.Owners == nil || owners[name] }
	match := func(t metadata.DelegationToken) bool {
		return (requested(t.Owner) || requested(t.Requester) || slices.ContainsFunc(t.Renewers, requested)) && c.mayDescribeToken(t)
	}
	const bytesPerToken, bytesPerRenewer = 512, 32
	users := c.listedUsers(c.names != nil)
	bytes := 0
	for t := range c.image.DelegationTokensOf(users...) {
		if match(t) {
			bytes += bytesPerToken + len(t.Renewers)*bytesPerRenewer
		}
	}
	if err := c.prepareResponse(bytes); err != nil {
		return nil, err
	}
	resp := &message.DescribeDelegationTokenResponse{}
	for _, t := range h.Tokens.List(users, match) {
		resp.Tokens = append(resp.Tokens, h.describedToken(t))
	}
	return resp, nil
}

// mayDescribeToken needs an ACL to show a token across the border of a stored tenant, even to its
// requester or a renewer. The token carries its owner's rights, and a tenant's admin can
// authenticate as a member.
func (c *call) mayDescribeToken(t metadata.DelegationToken) bool {
	isForeign := auth.TenantOf(c.image, c.principal()) != c.image.Tenants().OfUser(string(t.Owner))
	return t.IsManagedBy(c.principal()) && !isForeign ||
		c.isAuthorized(kafka.OpDescribe, kafka.Resource{Type: kafka.ResourceDelegationToken, Name: t.ID}) ||
		c.isAuthorized(kafka.OpDescribeTokens, ownerResource(t.Owner))
}

func (h *Handlers) describedToken(t metadata.DelegationToken) message.DescribedDelegationToken {
	d := message.DescribedDelegationToken{
		PrincipalType: kafka.PrincipalUser, PrincipalName: string(t.Owner),
		TokenRequesterPrincipalType: kafka.PrincipalUser, TokenRequesterPrincipalName: string(t.Requester),
		IssueTimestamp: t.IssueTime, ExpiryTimestamp: t.ExpiryTime, MaxTimestamp: t.MaxTime,
		TokenID: t.ID, Hmac: h.Tokens.HMAC(t.ID),
	}
	for _, name := range t.Renewers {
		d.Renewers = append(d.Renewers, message.DelegationTokenPrincipal{PrincipalType: kafka.PrincipalUser, PrincipalName: string(name)})
	}
	return d
}
