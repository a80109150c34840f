package client

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DelegationToken describes a delegation token without revealing its secret.
type DelegationToken struct {
	ID        string `json:"id"`
	Owner     string `json:"owner"`
	Requester string `json:"requester"`
	hmac      []byte
}

// DelegationTokens returns the tokens that the client may describe. There are none if
// tokens are disabled, or if the client is anonymous or has itself used one.
func (c *Cluster) DelegationTokens(ctx context.Context) ([]DelegationToken, error) {
	const request = "the request to list delegation tokens"
	resp, err := new(kmsg.DescribeDelegationTokenRequest).RequestWith(ctx, c.Client)
	if err != nil {
		return nil, c.RequestError(request, err)
	}
	if resp.ErrorCode == kerr.DelegationTokenAuthDisabled.Code || resp.ErrorCode == kerr.DelegationTokenRequestNotAllowed.Code {
		return nil, nil
	}
	var tokens []DelegationToken
	for _, t := range resp.TokenDetails {
		tokens = append(tokens, DelegationToken{t.TokenID, t.PrincipalName, t.TokenRequesterPrincipalName, t.HMAC})
	}
	return tokens, c.responseError(request, resp.ErrorCode, nil)
}

// DeleteDelegationToken expires a token at once.
func (c *Cluster) DeleteDelegationToken(ctx context.Context, t DelegationToken) error {
	request := "the deletion of delegation token " + t.ID
	req := kmsg.ExpireDelegationTokenRequest{HMAC: t.hmac, ExpiryPeriodMillis: -1}
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return c.RequestError(request, err)
	}
	return c.responseError(request, resp.ErrorCode, nil)
}
