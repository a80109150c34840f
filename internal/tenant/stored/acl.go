package stored

import (
	"fmt"
	"strings"

	"kaasd/internal/kafka"
)

// WhyVoid explains an ACL that has no effect because its user is in a namespace. For any other
// ACL it returns "".
func (s *Set) WhyVoid(a kafka.ACL) string {
	user, isUser := strings.CutPrefix(a.Principal, kafka.PrincipalUser+":")
	t := s.OfUser(user)
	if !isUser || user == kafka.Wildcard || t == nil || !t.Names.Voids(a) {
		return ""
	}
	why := fmt.Sprintf("%s is in the namespace of tenant %s, so a rule for %q has no effect on it", user, t.Name, a.Name)
	full := kafka.Resource{Type: a.Type, Name: t.Prefix + a.Name}
	if !t.Names.Contains(full) {
		return why
	}
	return fmt.Sprintf("%s (what it calls %q has the full name %q)", why, a.Name, full.Name)
}
