package accessapi

import (
	"slices"

	"kaasd/internal/credstore"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// A delegation token needs no credential of its owner, so removing a user must also delete its tokens.

// tokensOf returns the delegation tokens of the users that match.
func tokensOf(m *metadata.Image, isOwner func(user string) bool) (tokens []metadata.DelegationToken) {
	for _, t := range m.DelegationTokens() {
		if isOwner(string(t.Owner)) {
			tokens = append(tokens, t)
		}
	}
	return tokens
}

// tokensEndedBy returns the delegation tokens of a user if an edit deletes its last credential.
func tokensEndedBy(m *metadata.Image, e *scramEdit) []metadata.DelegationToken {
	if len(e.set) > 0 {
		return nil
	}
	for _, mechanism := range kafka.ScramMechanisms {
		if _, exists := m.Scram(e.user, mechanism); exists && !slices.Contains(e.deleted, mechanism) {
			return nil
		}
	}
	return tokensOf(m, func(user string) bool { return user == e.user })
}

// removedWhileStopped returns the users who have created a token for themselves, and can no longer log in. It
// returns none if a user can log in without being known, as with a certificate.
func removedWhileStopped(b *request.Broker, file *credstore.Snapshot) (users []string) {
	if b.AdmitsUnknownUsers() {
		return nil
	}
	for _, t := range b.Metadata.Image().DelegationTokens() {
		user := string(t.Owner)
		isKnown := file.Users[user] != nil || b.HasCredentials(user) || b.IsStaticUser(user)
		if t.Owner == t.Requester && !isKnown {
			users = append(users, user)
		}
	}
	return users
}
