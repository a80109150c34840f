package kafka

import (
	"cmp"
	"fmt"
	"strings"
)

// PatternType is how an ACL matches resource names (KIP-290). The values are those of
// the protocol.
type PatternType int8

// The pattern types. Any and Match are valid only in filters; Match selects every
// pattern that applies to a name.
const (
	PatternUnknown  PatternType = 0
	PatternAny      PatternType = 1
	PatternMatch    PatternType = 2
	PatternLiteral  PatternType = 3
	PatternPrefixed PatternType = 4
)

var patternNames = []string{"UNKNOWN", "ANY", "MATCH", "LITERAL", "PREFIXED"}

// String returns Kafka's name for the pattern type, or its number.
func (p PatternType) String() string { return nameOf(patternNames, int(p)) }

// Permission is the effect of an ACL. The values are those of the protocol.
type Permission int8

// The permissions. Any is valid only in filters.
const (
	PermissionUnknown Permission = 0
	PermissionAny     Permission = 1
	PermissionDeny    Permission = 2
	PermissionAllow   Permission = 3
)

var permissionNames = []string{"UNKNOWN", "ANY", "DENY", "ALLOW"}

// String returns Kafka's name for the permission, or its number.
func (p Permission) String() string { return nameOf(permissionNames, int(p)) }

// Wildcard matches every resource name, host or principal name.
const Wildcard = "*"

// ACL is an ACL binding: it allows or denies an operation on a resource pattern to a
// principal connecting from a host. Its fields are its identity.
type ACL struct {
	Type       ResourceType
	Name       string
	Pattern    PatternType
	Principal  string // Type:name
	Host       string // an IP address, a CIDR range or Wildcard
	Operation  Operation
	Permission Permission
}

// Check returns an InvalidRequest error if the ACL cannot be created. As in
// Kafka, a host without a slash is not validated.
func (a ACL) Check() error {
	if strings.Contains(a.Host, "/") && !HostRange(a.Host).IsValid() {
		return Errorf(InvalidRequest, "ACL host %.64q is not a valid CIDR range (such as 10.0.0.0/8 or 2001:db8::/32)", a.Host)
	}
	return a.CheckStored()
}

// CheckStored validates an ACL in the metadata log. Unlike Check it accepts a malformed
// CIDR range, which earlier releases stored. Such a host never matches.
func (a ACL) CheckStored() error {
	switch {
	case a.Type < ResourceTopic || a.Type > ResourceUser:
		return Errorf(InvalidRequest, "invalid ACL resource type %s", a.Type)
	case a.Pattern != PatternLiteral && a.Pattern != PatternPrefixed:
		return Errorf(InvalidRequest, "invalid ACL pattern type %s (use LITERAL or PREFIXED)", a.Pattern)
	case a.Operation < OpAll || a.Operation > OpTwoPhaseCommit:
		return Errorf(InvalidRequest, "invalid ACL operation %s", a.Operation)
	case a.Permission != PermissionDeny && a.Permission != PermissionAllow:
		return Errorf(InvalidRequest, "invalid ACL permission %s (use DENY or ALLOW)", a.Permission)
	case a.Name == "":
		return Errorf(InvalidRequest, "the ACL resource name is empty")
	case a.Type == ResourceCluster && a.Name != Cluster.Name:
		return Errorf(InvalidRequest, "the cluster resource must be named %s, not %q", Cluster.Name, a.Name)
	case !strings.Contains(a.Principal, ":"):
		return Errorf(InvalidRequest, "ACL principal %q has no type (use User:name)", a.Principal)
	case a.Host == "":
		return Errorf(InvalidRequest, "the ACL host is empty (use %s for all hosts)", Wildcard)
	}
	return nil
}

// String formats the ACL on one line.
func (a ACL) String() string {
	return fmt.Sprintf("%s %s from %s to %s %s:%s %s", a.Permission, a.Principal, a.Host, a.Operation, a.Type, a.Name, a.Pattern)
}

// NeedsAuthorizer reports whether a is an ALLOW rule on a topic, group or transactional ID. Without
// authorizer.class.name those are open, so such a rule would look like a restriction and be none.
func (a ACL) NeedsAuthorizer() bool {
	isData := a.Type == ResourceTopic || a.Type == ResourceGroup || a.Type == ResourceTransactionalID
	return isData && a.Permission == PermissionAllow
}

// Words formats the ACL as commands print it.
func (a ACL) Words() string {
	return fmt.Sprintf("%s %s from %s to %s %s %s (%s)",
		Word(a.Permission), a.Principal, a.Host, Word(a.Operation), Word(a.Type), a.Name, Word(a.Pattern))
}

// Word returns the name of a Kafka constant as flags and tables spell it, such as describe-configs.
func Word(constant fmt.Stringer) string {
	return strings.ReplaceAll(strings.ToLower(constant.String()), "_", "-")
}

// Compare orders ACLs by resource pattern, and then by their other fields.
func (a ACL) Compare(b ACL) int {
	return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Pattern, b.Pattern),
		cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Host, b.Host), cmp.Compare(a.Operation, b.Operation), cmp.Compare(a.Permission, b.Permission))
}

// ACLFilter selects ACLs. A nil field matches any value. Hosts are compared as text, as
// in Kafka.
type ACLFilter struct {
	Type       ResourceType
	Name       *string
	Pattern    PatternType
	Principal  *string
	Host       *string
	Operation  Operation
	Permission Permission
}

// Check returns an InvalidRequest error if the filter has an unknown enum value.
func (f ACLFilter) Check() error {
	switch {
	case f.Type < ResourceAny || f.Type > ResourceUser:
		return Errorf(InvalidRequest, "unknown resource type %s in ACL filter", f.Type)
	case f.Pattern < PatternAny || f.Pattern > PatternPrefixed:
		return Errorf(InvalidRequest, "unknown pattern type %s in ACL filter", f.Pattern)
	case f.Operation < OpAny || f.Operation > OpTwoPhaseCommit:
		return Errorf(InvalidRequest, "unknown operation %s in ACL filter", f.Operation)
	case f.Permission < PermissionAny || f.Permission > PermissionAllow:
		return Errorf(InvalidRequest, "unknown permission %s in ACL filter", f.Permission)
	}
	return nil
}

// Matches reports whether the filter selects a.
func (f ACLFilter) Matches(a ACL) bool {
	return (f.Type == ResourceAny || f.Type == a.Type) &&
		(f.Operation == OpAny || f.Operation == a.Operation) &&
		(f.Permission == PermissionAny || f.Permission == a.Permission) &&
		(f.Principal == nil || *f.Principal == a.Principal) &&
		(f.Host == nil || *f.Host == a.Host) &&
		f.matchesName(a)
}

func (f ACLFilter) matchesName(a ACL) bool {
	switch {
	case f.Pattern != PatternAny && f.Pattern != PatternMatch && f.Pattern != a.Pattern:
		return false
	case f.Name == nil:
		return true
	case f.Pattern != PatternMatch:
		return *f.Name == a.Name
	case a.Pattern == PatternPrefixed:
		return strings.HasPrefix(*f.Name, a.Name)
	}
	return *f.Name == a.Name || a.Name == Wildcard
}
