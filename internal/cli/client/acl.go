package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/cli/aclrule"
	"kaasd/internal/cli/exit"
)

// ACLs returns all ACLs in display order.
func (c *Cluster) ACLs(ctx context.Context) ([]aclrule.ACL, error) {
	const request = "the request to list ACLs"
	req := kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return nil, c.RequestError(request, err)
	}
	var acls []aclrule.ACL
	for _, r := range resp.Resources {
		for _, a := range r.ACLs {
			acls = append(acls, aclrule.ACL{
				Principal: a.Principal, Host: a.Host, Operation: aclrule.Operation(a.Operation), Permission: a.PermissionType,
				Type: r.ResourceType, Name: r.ResourceName, Pattern: r.ResourcePatternType,
			})
		}
	}
	return aclrule.Sorted(acls), c.responseError(request, resp.ErrorCode, resp.ErrorMessage)
}

// AddACLs creates ACLs. It returns those that the broker accepted, also with an error.
func (c *Cluster) AddACLs(ctx context.Context, acls []aclrule.ACL) ([]aclrule.ACL, error) {
	var req kmsg.CreateACLsRequest
	for _, a := range acls {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: a.Type, ResourceName: a.Name, ResourcePatternType: a.Pattern,
			Principal: a.Principal, Host: a.Host, Operation: kmsg.ACLOperation(a.Operation), PermissionType: a.Permission,
		})
	}
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return nil, c.RequestError("the new ACLs", err)
	}
	var results []error
	for _, r := range resp.Results {
		results = append(results, c.responseError("the new ACLs", r.ErrorCode, r.ErrorMessage))
	}
	return succeeded(acls, results)
}

// RemoveACLs deletes exactly the given ACLs. It returns those that the broker deleted,
// also with an error.
func (c *Cluster) RemoveACLs(ctx context.Context, acls []aclrule.ACL) ([]aclrule.ACL, error) {
	const request = "the removal of ACLs"
	var req kmsg.DeleteACLsRequest
	for _, a := range acls {
		req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: a.Type, ResourceName: &a.Name, ResourcePatternType: a.Pattern,
			Principal: &a.Principal, Host: &a.Host, Operation: kmsg.ACLOperation(a.Operation), PermissionType: a.Permission,
		})
	}
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return nil, c.RequestError(request, err)
	}
	var results []error
	for i, r := range resp.Results[:min(len(resp.Results), len(acls))] {
		err := c.responseError(request, r.ErrorCode, r.ErrorMessage)
		for _, m := range r.MatchingACLs {
			err = cmp.Or(err, c.responseError(request, m.ErrorCode, m.ErrorMessage))
		}
		if err == nil && len(r.MatchingACLs) == 0 {
			err = exit.Errorf(exit.Rejected, "%s did not remove the ACL %s", c.Address, acls[i])
		}
		results = append(results, err)
	}
	return succeeded(acls, results)
}

// succeeded returns the ACLs whose result is nil, and each distinct error once.
func succeeded(acls []aclrule.ACL, results []error) (done []aclrule.ACL, err error) {
	if len(results) != len(acls) {
		return nil, fmt.Errorf("the broker returned %d results for %d ACLs", len(results), len(acls))
	}
	var errs []error
	for i, err := range results {
		if err == nil {
			done = append(done, acls[i])
		} else if !slices.ContainsFunc(errs, func(e error) bool { return e.Error() == err.Error() }) {
			errs = append(errs, err)
		}
	}
	return done, errors.Join(errs...)
}
