package handlers

import (
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// checkTokenRequest returns an error unless the client may use the delegation token APIs.
func (c *call) checkTokenRequest() error {
	if l := c.login.Load(); l == nil || l.principal == kafka.Anonymous || l.delegationTokenID() != "" {
		return kafka.Errorf(kafka.DelegationTokenRequestNotAllowed, "the client is anonymous or has authenticated with a delegation token")
	}
	if c.h.Tokens == nil {
		return kafka.Errorf(kafka.DelegationTokenAuthDisabled, "delegation tokens are disabled (set delegation.token.secret.key)")
	}
	return nil
}

// ownerResource returns the resource whose ACLs cover the tokens of an owner (KIP-373).
func ownerResource(owner metadata.Name) kafka.Resource {
	return kafka.Resource{Type: kafka.ResourceUser, Name: kafka.User(string(owner)).String()}
}

// setTokenExpiry commits and returns a token's new expiry time.
func (c *call) setTokenExpiry(hmac []byte, periodMs int64) (int64, error) {
	var t metadata.DelegationToken
	isOperator := c.isAuthorized(kafka.OpAlter, kafka.Cluster)
	err := c.update(func(d *metadata.Draft) (err error) {
		t, err = c.h.Tokens.SetExpiry(d, c.principal(), isOperator, hmac, periodMs, c.now)
		return err
	})
	if err != nil {
		c.auditRejected("delegation token change rejected", "token_id", func() string { return t.ID }, err)
		return 0, err
	}
	c.auditToken("delegation token expiry set", t)
	return t.ExpiryTime, nil
}

func (c *call) auditToken(change string, t metadata.DelegationToken) {
	c.h.audit.Info(change, append(c.logFields(), zap.String("token_id", t.ID),
		zap.String("owner", truncate(string(t.Owner), maxAuditedName)), zap.Time("expires", time.UnixMilli(t.ExpiryTime)))...)
}
