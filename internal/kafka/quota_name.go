package kafka

import (
	"fmt"
	"strings"
)

// QuotaNameMistake explains why a quota for this name would not limit the clients that its author has in mind. It
// returns "" for an ordinary name. The subject of a certificate may contain a star.
func QuotaNameMistake(entityType, name string) string {
	const aclPrefix = PrincipalUser + ":"
	isUser := entityType == EntityUser
	switch {
	case isUser && len(name) > len(aclPrefix) && strings.EqualFold(name[:len(aclPrefix)], aclPrefix):
		return fmt.Sprintf("unlike ACLs, quotas have no User: prefix, so the user's name is probably %.256q", name[len(aclPrefix):])
	case isUser && strings.Contains(name, "="):
		return ""
	case strings.Contains(name, Wildcard):
		return "quotas have no wildcards, so only this exact name would match"
	case name == "<default>":
		return "this is how Kafka's tools print a default, so only this exact name would match"
	}
	return ""
}
