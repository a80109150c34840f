package handlerstest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// WithACLs enables ACLs for ACLUsers, with admin as the super user.
func WithACLs(s *Setup) { s.Credentials, s.SuperUsers = ACLUsers, "User:admin" }

// ACLUsers is the credentials file of WithACLs.
const ACLUsers = `{"users":[{"username":"admin","authType":"plain","plainPassword":"admin-secret"},
	{"username":"alice","authType":"plain","plainPassword":"alice-secret"}]}`

// Rule returns a literal ALLOW ACL for all hosts, modified by opts.
func Rule(principal string, op kafka.Operation, t kafka.ResourceType, name string, opts ...func(*message.CreateAclsCreation)) message.CreateAclsCreation {
	a := message.CreateAclsCreation{
		ResourceType: int8(t), ResourceName: name, ResourcePatternType: int8(kafka.PatternLiteral), Principal: principal, Host: "*",
		Operation: int8(op), PermissionType: int8(kafka.PermissionAllow),
	}
	for _, b := range opts {
		b(&a)
	}
	return a
}

// Prefixed is an option of Rule that makes it match by prefix.
func Prefixed(a *message.CreateAclsCreation) { a.ResourcePatternType = int8(kafka.PatternPrefixed) }

// Deny is an option of Rule that makes it deny.
func Deny(a *message.CreateAclsCreation) { a.PermissionType = int8(kafka.PermissionDeny) }

// CreateACLs sends CreateAcls and returns the error codes.
func CreateACLs(c *Peer, acls ...message.CreateAclsCreation) []kafka.Code {
	c.T.Helper()
	var resp message.CreateAclsResponse
	c.Get(kafka.KeyCreateAcls, 3, &message.CreateAclsRequest{Creations: acls}, &resp)
	codes := []kafka.Code{}
	for _, r := range resp.Results {
		codes = append(codes, r.ErrorCode)
		if (Deref(r.ErrorMessage) == "") != (r.ErrorCode == 0) {
			c.T.Errorf("%s has the message %s", r.ErrorCode, Deref(r.ErrorMessage))
		}
	}
	return codes
}

// EveryACL is the filter that matches all ACLs.
var EveryACL = message.DescribeAclsRequest{ResourceTypeFilter: 1, PatternTypeFilter: 1, Operation: 1, PermissionType: 1}

// ListACLs returns the error code, if any, and one line per matching ACL.
func ListACLs(c *Peer, filter message.DescribeAclsRequest) []string {
	c.T.Helper()
	var resp message.DescribeAclsResponse
	c.Get(kafka.KeyDescribeAcls, 3, &filter, &resp)
	lines := []string{}
	if resp.ErrorCode != 0 {
		lines = append(lines, resp.ErrorCode.String())
	}
	for _, r := range resp.Resources {
		for _, a := range r.ACLs {
			lines = append(lines, fmt.Sprintf("%d %s %d: %s %s %d %d", r.ResourceType, r.ResourceName, r.PatternType, a.Principal, a.Host, a.Operation, a.PermissionType))
		}
	}
	return lines
}

// followACLs returns an authorizer that uses the ACLs in meta.
func followACLs(t testing.TB, superUsers string, meta *metadata.Store) auth.Authorizer {
	t.Helper()
	a, err := auth.NewStandard(superUsers, false, func() auth.Metadata { return meta.Image() })
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// AllowList is an authorizer that allows only its entries, such as "ALTER_CONFIGS
// CLUSTER:kafka-cluster".
type AllowList []string

// Authorize implements auth.Authorizer.
func (list AllowList) Authorize(_ auth.Caller, op kafka.Operation, r kafka.Resource) bool {
	for _, allowed := range list {
		if allowed == op.String()+" "+r.String() {
			return true
		}
	}
	return false
}

// AuthorizeByType reports whether op is allowed on any resource of type t.
func (list AllowList) AuthorizeByType(_ auth.Caller, op kafka.Operation, t kafka.ResourceType) bool {
	for _, allowed := range list {
		if strings.HasPrefix(allowed, op.String()+" "+t.String()+":") {
			return true
		}
	}
	return false
}

// Version implements auth.Authorizer.
func (AllowList) Version() uint64 { return 0 }

// denial allows everything except one operation on some resources.
type denial struct {
	auth.AllowAll
	op        kafka.Operation
	resources []kafka.Resource
}

func (d denial) Authorize(_ auth.Caller, op kafka.Operation, r kafka.Resource) bool {
	return op != d.op || !slices.Contains(d.resources, r)
}

// Deny makes the authorizer deny op on the resources.
func (r *Fixture) Deny(op kafka.Operation, resources ...kafka.Resource) {
	r.Authorizer = denial{op: op, resources: resources}
}

// ToggleACL deletes an ACL if it exists, and otherwise creates it.
func (r *Fixture) ToggleACL(a kafka.ACL) {
	if r.Metadata.Image().HasACL(a) {
		r.Commit(metadata.NewACLDeleted(a))
	} else {
		r.Commit(metadata.NewACLCreated(a))
	}
}

// DeleteEveryACL sends a DeleteAcls filter that matches everything.
func DeleteEveryACL(c *Peer) message.DeleteAclsResponseFilterResult {
	var resp message.DeleteAclsResponse
	filters := []message.DeleteAclsFilter{{ResourceTypeFilter: 1, PatternTypeFilter: 1, Operation: 1, PermissionType: 1}}
	c.Get(kafka.KeyDeleteAcls, 3, &message.DeleteAclsRequest{Filters: filters}, &resp)
	return resp.FilterResults[0]
}

// BeforeAuthorizing runs a function once, after a request has taken its image.
type BeforeAuthorizing struct {
	auth.Authorizer
	Run func()
}

// Authorize implements auth.Authorizer.
func (a BeforeAuthorizing) Authorize(caller auth.Caller, op kafka.Operation, r kafka.Resource) bool {
	a.Run()
	return a.Authorizer.Authorize(caller, op, r)
}

// WithAuthorizer makes an AllowList the fixture's authorizer.
func WithAuthorizer(allowed ...string) func(*Setup) {
	return func(s *Setup) { s.Authorizer = AllowList(allowed) }
}
