package tenantplan

import (
	"slices"

	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
)

// Removal says what kaasd tenant delete removes before it stores an edit.
type Removal struct {
	stored.Edit
	Cleanup Cleanup
}

// Cleans reports whether t, which may be nil, is deleted after a cleanup.
func (r Removal) Cleans(t *stored.Tenant) bool {
	return r.Cleanup != "" && t != nil && r.Next.Get(t.Name) == nil
}

// RemovesLogins reports whether a user loses its stored credentials and its tokens.
func (r Removal) RemovesLogins(user string) bool { return r.Cleans(r.Old.OfUser(user)) }

// RemovesToken reports whether a token is expired.
func (r Removal) RemovesToken(t metadata.DelegationToken) bool {
	return r.RemovesLogins(string(t.Owner)) || r.RemovesLogins(string(t.Requester))
}

// RemovesData reports whether a topic, group or transactional ID is deleted.
func (r Removal) RemovesData(name string) bool {
	return r.Cleanup == CleanData && r.Cleans(r.Old.OfName(name))
}

func (r Removal) acls(m *metadata.Image) (removed []kafka.ACL) {
	if r.Cleanup == "" {
		return nil
	}
	for a := range m.ACLIndex().All() {
		guardsData := a.Permission == kafka.PermissionDeny && r.Cleanup != CleanData
		if !guardsData && slices.ContainsFunc(ClaimOfACL(a).owners(r.Old), r.Cleans) {
			removed = append(removed, a)
		}
	}
	return removed
}

// AccessChanges returns the changes that remove the credentials, tokens and ACLs from m.
func (r Removal) AccessChanges(m *metadata.Image) (changes []metadata.Change) {
	for _, mechanism := range kafka.ScramMechanisms {
		for user := range m.Scrams(mechanism) {
			if r.RemovesLogins(user) {
				changes = append(changes, metadata.ScramCredentialRemoved{User: metadata.Name(user), Mechanism: mechanism})
			}
		}
	}
	for digest, t := range m.DelegationTokens() {
		if r.RemovesToken(t) {
			changes = append(changes, metadata.DelegationTokenRemoved{Digest: digest})
		}
	}
	for _, a := range r.acls(m) {
		changes = append(changes, metadata.NewACLDeleted(a))
	}
	return changes
}
