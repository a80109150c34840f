package handlers

import (
	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
)

// CreateDelegationToken (key 38, KIP-48, KIP-373): v1-3, flexible from v2. A token for
// another owner requires CREATE_TOKENS on that user.
//
// Differs from Kafka: the owner's principal type must be User, and the login must still be valid.
func (h *Handlers) createDelegationToken(c *call, req *message.CreateDelegationTokenRequest) (*message.CreateDelegationTokenResponse, error) {
	if err := checkItemCount(len(req.Renewers)); err != nil {
		return nil, err
	}
	t, err := c.requestedToken(req)
	if err == nil {
		h.Tokens.Issue(&t, req.MaxLifetimeMs, c.now)
		err = c.update(func(d *metadata.Draft) error {
			if err := c.checkLoginKept(&d.Image); err != nil {
				return err
			}
			return d.Add(metadata.DelegationTokenSet{DelegationToken: t})
		})
	}
	resp := &message.CreateDelegationTokenResponse{
		ErrorCode: c.code(err), PrincipalType: kafka.PrincipalUser, PrincipalName: string(t.Owner),
		TokenRequesterPrincipalType: kafka.PrincipalUser, TokenRequesterPrincipalName: string(t.Requester),
		IssueTimestampMs: -1, ExpiryTimestampMs: -1, MaxTimestampMs: -1,
	}
	if err != nil {
		c.auditRejected("delegation token creation rejected", "owner", func() string { return string(t.Owner) }, err)
		return resp, nil
	}
	c.auditToken("delegation token created", t)
	resp.IssueTimestampMs, resp.ExpiryTimestampMs, resp.MaxTimestampMs = t.IssueTime, t.ExpiryTime, t.MaxTime
	resp.TokenID, resp.Hmac = t.ID, h.Tokens.HMAC(t.ID)
	return resp, nil
}

// checkLoginKept returns an error if the client's login has ended in m, the image of a commit.
// A broker that lags behind would otherwise give a removed user a token that outlasts its removal.
func (c *call) checkLoginKept(m *metadata.Image) error {
	l := c.login.Load()
	own := auth.TenantOf(m, l.principal)
	isRevoked := c.h.passwordChanged(m, l)
	if isRevoked && own == nil { // as in Kafka, a new password leaves such a user's connections valid
		_, isReplaced := m.Scram(l.principal.Name, l.scram.Mechanism)
		isRevoked = !isReplaced
	}
	if !isRevoked && stored.SameView(auth.TenantOf(c.image, l.principal), own) {
		return nil
	}
	c.reply.Close = true
	return kafka.Errorf(kafka.DelegationTokenRequestNotAllowed,
		"the password or the tenant of %s has changed since it logged in (connect again)", l.principal)
}

var errTokenPrincipalType = kafka.Errorf(kafka.InvalidPrincipalType, "the owner and the renewers must have the principal type User")

// requestedToken authorizes a request and returns a token with its principals.
func (c *call) requestedToken(req *message.CreateDelegationTokenRequest) (metadata.DelegationToken, error) {
	caller := metadata.Name(c.principal().Name)
	t := metadata.DelegationToken{Owner: caller, Requester: caller}
	if err := c.checkTokenRequest(); err != nil {
		return t, err
	}
	if name := req.OwnerPrincipalName; name != nil && *name != "" {
		if req.OwnerPrincipalType == nil || *req.OwnerPrincipalType != kafka.PrincipalUser {
			return t, errTokenPrincipalType
		}
		t.Owner = metadata.Name(*name)
	}
	if t.Owner != caller {
		if err := c.authorize(kafka.OpCreateTokens, ownerResource(t.Owner)); err != nil {
			return t, err
		}
	}
	for _, r := range req.Renewers {
		if r.PrincipalType != kafka.PrincipalUser {
			return t, errTokenPrincipalType
		}
		t.Renewers = append(t.Renewers, metadata.Name(r.PrincipalName))
	}
	return t, nil
}
