package stored

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant/namespace"
)

// The errors in this file quote no valid name, because a namespace would translate it.

// SplitImport returns the two names in an item of imports.
func SplitImport(item string) (local, full string) {
	local, full, isRenamed := strings.Cut(item, "=")
	if !isRenamed {
		full = local
	}
	return strings.TrimSpace(local), strings.TrimSpace(full)
}

// readImports checks every item, because a new prefix can make an old one invalid.
func readImports(t *Tenant, value string) error {
	if t.Names == nil {
		return errors.New("only a namespace can have imports (members of other tenants use a topic's full name)")
	}
	imports, isImported := map[string]string{}, map[string]bool{}
	for _, item := range splitStored(value) {
		local, full := SplitImport(item)
		switch {
		case kafka.CheckTopicName(local) != nil || kafka.CheckTopicName(full) != nil:
			return fmt.Errorf("%q is not LOCAL=FULL or FULL, with topic names and no pattern (such as clicks=web.events)",
				kafka.TruncateName(item))
		case isInternal(local) || isInternal(full):
			return fmt.Errorf("%s has the name of an internal topic", item)
		case t.Owns(full):
			return fmt.Errorf("%s is the tenant's own topic", full)
		case !t.Names.Contains(kafka.TopicResource(t.Prefix + local)):
			return fmt.Errorf("the local name %s must have at most %d characters, and must not begin with the tenant's prefix",
				local, kafka.MaxTopicName-len(t.Prefix))
		case imports[local] != "":
			return fmt.Errorf("the local name %s is given twice", local)
		case isImported[full]:
			return fmt.Errorf("%s is imported twice, but can have only one local name", full)
		}
		imports[local] = full
		isImported[full] = true
	}
	t.Names = t.Names.WithImports(imports)
	return nil
}

func isInternal(topic string) bool {
	return slices.Contains(internalTopics, topic) || strings.HasPrefix(topic, kafka.InternalPrefix)
}

// Namespace returns Names, or nil for a nil Tenant.
func (t *Tenant) Namespace() *namespace.Namespace {
	if t == nil {
		return nil
	}
	return t.Names
}

// ImportInPlaceOf returns the imported topic whose local name a topic of t with a full name
// would have, or "". t may be nil.
func (t *Tenant) ImportInPlaceOf(topic string) string {
	if !t.Owns(topic) {
		return ""
	}
	return t.Names.ImportAs(topic[len(t.Prefix):])
}

// IsImportGrant reports whether a is an ALLOW rule that is narrow enough to count for an import.
// It names one user, and lies inside a tenant's prefix or names one topic.
func (s *Set) IsImportGrant(a kafka.ACL) bool {
	const anyUser = kafka.PrincipalUser + ":" + kafka.Wildcard
	if a.Permission != kafka.PermissionAllow || a.Type != kafka.ResourceTopic || a.Principal == anyUser {
		return false
	}
	namesOneTopic := a.Pattern == kafka.PatternLiteral && a.Name != kafka.Wildcard
	return namesOneTopic || s.OfName(a.Name) != nil
}
