package namespace

import (
	"strings"

	"kaasd/internal/codec"
	"kaasd/internal/kafka"
)

// StoredACL translates a member's ACL, which has passed Check. One on "*" becomes a prefixed ACL
// on the prefix. One whose resource type no namespace has stays as it is.
func (n *Namespace) StoredACL(a kafka.ACL) (kafka.ACL, error) {
	switch {
	case n == nil || kindOf(a.Type) == 0:
		return a, nil
	case a.Name == kafka.Wildcard && a.Pattern == kafka.PatternLiteral:
		a.Name, a.Pattern = n.prefix, kafka.PatternPrefixed
		return a, nil
	}
	// Kafka does not validate the names in ACLs, so those of topics follow the rules for IDs.
	stored := n.Inward(codec.ID, a.Name)
	if err := n.Check(kafka.Resource{Type: a.Type, Name: stored}); err != nil {
		return a, kafka.Errorf(kafka.InvalidRequest, "%s", kafka.MessageOf(err))
	}
	a.Name = stored
	return a, nil
}

// LocalACL reverses StoredACL. It reports false for an ACL that StoredACL never returns.
func (n *Namespace) LocalACL(a kafka.ACL) (kafka.ACL, bool) {
	if n == nil {
		return a, true
	}
	local, inside := n.local(codec.ID, a.Name)
	isLiteral := a.Pattern == kafka.PatternLiteral
	switch {
	case !inside || kindOf(a.Type) == 0:
		return kafka.ACL{}, false
	case isLiteral && (local == "" || local == kafka.Wildcard):
		return kafka.ACL{}, false
	case local == "":
		local, a.Pattern = kafka.Wildcard, kafka.PatternLiteral
	}
	a.Name = local
	return a, true
}

// Voids reports whether a stored ACL can have no effect on the members of the namespace,
// leaving imports aside.
func (n *Namespace) Voids(a kafka.ACL) bool {
	switch {
	case n == nil:
		return false
	case kindOf(a.Type) == 0:
		// A denial on the cluster takes away what members and admins may do without an ACL.
		return a.Permission == kafka.PermissionAllow
	case a.Pattern == kafka.PatternLiteral && a.Name == kafka.Wildcard:
		return false
	case a.Pattern == kafka.PatternPrefixed && strings.HasPrefix(n.prefix, a.Name):
		return false
	}
	_, inside := n.local(codec.ID, a.Name)
	return !inside
}
