package stored

import (
	"fmt"
	"slices"
	"strings"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant/namespace"
)

// WhyVoid explains an ACL that has no effect because its user is in a namespace. For any other
// ACL it returns "".
func (s *Set) WhyVoid(a kafka.ACL) string {
	user, isUser := strings.CutPrefix(a.Principal, kafka.PrincipalUser+":")
	t := s.OfUser(user)
	if !isUser || user == kafka.Wildcard || t == nil {
		return ""
	}
	isTopic := a.Type == kafka.ResourceTopic
	if full := t.ImportInPlaceOf(a.Name); full != "" && isTopic && a.Pattern == kafka.PatternLiteral {
		return fmt.Sprintf("tenant %s imports %q under that name, so only a rule for %[2]q has an effect on %s", t.Name, full, user)
	}
	if !t.Names.Voids(a) {
		return ""
	}
	reads := a.Operation == kafka.OpAll || slices.Contains(namespace.ImportOperations, a.Operation)
	isGrant := reads && s.IsImportGrant(a)
	matches := func(topic string) bool {
		return topic == a.Name || a.Pattern == kafka.PatternPrefixed && strings.HasPrefix(topic, a.Name)
	}
	if isTopic && slices.ContainsFunc(t.Names.Imported(), matches) {
		if isGrant || a.Permission == kafka.PermissionDeny {
			return ""
		}
		return fmt.Sprintf("%s can only read what tenant %s imports, and only by a rule that names the topic "+
			"or lies inside its owner's prefix", user, t.Name)
	}
	why := fmt.Sprintf("%s is in the namespace of tenant %s, so a rule for %q has no effect on it", user, t.Name, a.Name)
	if owner := s.OfName(a.Name); isGrant && owner != nil && owner != t {
		return fmt.Sprintf("%s until the tenant imports the topic (kaasd tenant set %s --imports LOCAL=FULL)", why, t.Name)
	}
	if full := t.Names.ImportAs(a.Name); full != "" && isTopic {
		return fmt.Sprintf("%s (what it calls %q has the full name %q)", why, a.Name, full)
	}
	full := kafka.Resource{Type: a.Type, Name: t.Prefix + a.Name}
	if !t.Names.Contains(full) {
		return why
	}
	return fmt.Sprintf("%s (what it calls %q has the full name %q)", why, a.Name, full.Name)
}
