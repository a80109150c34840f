package client

import (
	"context"
	"crypto/pbkdf2"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/kafka"
)

// ScramUsers returns the mechanisms of the named users, or of all users if there are no
// names. It omits users without a SCRAM credential.
func (c *Cluster) ScramUsers(ctx context.Context, names ...string) (map[string][]kafka.ScramMechanism, error) {
	const request = "the request to list SCRAM users"
	var req kmsg.DescribeUserSCRAMCredentialsRequest
	for _, name := range names {
		req.Users = append(req.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: name})
	}
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return nil, c.RequestError(request, err)
	}
	if err := c.responseError(request, resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, err
	}
	users := map[string][]kafka.ScramMechanism{}
	for _, r := range resp.Results {
		if r.ErrorCode == kerr.ResourceNotFound.Code {
			continue
		}
		if err := c.responseError(request, r.ErrorCode, r.ErrorMessage); err != nil {
			return nil, err
		}
		for _, info := range r.CredentialInfos {
			users[r.User] = append(users[r.User], kafka.ScramMechanism(info.Mechanism))
		}
		slices.Sort(users[r.User])
	}
	return users, nil
}

// SetScram creates or replaces the user's credential for one mechanism. Apache Kafka
// accepts only one change per user and request.
func (c *Cluster) SetScram(ctx context.Context, user string, m kafka.ScramMechanism, password string) error {
	salt := kafka.NewScramSalt()
	salted, err := pbkdf2.Key(m.Hash, password, salt, kafka.ScramIterations, m.KeySize())
	if err != nil {
		return fmt.Errorf("derive %s keys: %w", m, err)
	}
	upsertion := kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		Name: user, Mechanism: int8(m), Iterations: kafka.ScramIterations, Salt: salt, SaltedPassword: salted,
	}
	req := kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{upsertion}}
	return c.alterScram(ctx, fmt.Sprintf("the password of user %q", user), req)
}

// DeleteScram deletes the user's credential for one mechanism. The error wraps
// kerr.ResourceNotFound if the credential does not exist or is in kaasd's credentials file.
func (c *Cluster) DeleteScram(ctx context.Context, user string, m kafka.ScramMechanism) error {
	deletion := kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: user, Mechanism: int8(m)}
	req := kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{deletion}}
	return c.alterScram(ctx, fmt.Sprintf("the removal of user %q", user), req)
}

func (c *Cluster) alterScram(ctx context.Context, request string, req kmsg.AlterUserSCRAMCredentialsRequest) error {
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return c.RequestError(request, err)
	}
	if len(resp.Results) != 1 {
		return fmt.Errorf("the broker returned %d results for one user", len(resp.Results))
	}
	result := resp.Results[0]
	return c.responseError(request, result.ErrorCode, result.ErrorMessage)
}
