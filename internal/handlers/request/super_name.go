package request

import (
	"kaasd/internal/auth"
	"kaasd/internal/credstore"
	"kaasd/internal/kafka"
)

// checkSuperName rejects a token or certificate that would become a super user by its name alone. The operator
// does not choose the subjects of an identity provider or a CA.
//
// The login fails, instead of only lacking the rights, because it could otherwise create a delegation token for
// that name, and would share that user's ACLs and quotas.
func (b *Broker) checkSuperName(l *Login, users *credstore.Snapshot) error {
	authorizer, ok := b.Authorizer.(*auth.Standard)
	kind := l.externalKind()
	if !ok || kind == "" || !authorizer.NamesSuperUser(l.Principal) || l.isMappedByEntry(users) {
		return nil
	}
	name := l.Principal.Name
	entry := users.Users[name]
	hasPassword := b.HasCredentials(name) || b.IsStaticUser(name)
	var reason string
	switch {
	case kind == delegationTokenLogin:
		if !authorizer.HasDefaultSuperUsers() || hasPassword || entry != nil {
			return nil
		}
		reason = "who has no password"
	case l.Principal == kafka.Anonymous:
		reason = "which stands for clients without a login (use another subject)"
	case hasPassword:
		reason = "who logs in with a password (use another subject, and list that in super.users)"
	case authorizer.HasDefaultSuperUsers() && (entry == nil || entry.AuthType != credstore.AuthExternal):
		reason = "whom the operator has not chosen (to admit it, set super.users)"
	default:
		return nil
	}
	return kafka.Errorf(kafka.SASLAuthenticationFailed, "the %s has the name of the super user %q, %s", kind, name, reason)
}

// isMappedByEntry reports whether the credentials file names the login's certificate or service account.
func (l *Login) isMappedByEntry(users *credstore.Snapshot) bool {
	if l.identity != nil {
		return l.identity.entry(users) != nil
	}
	if l.externalKind() != bearerTokenLogin {
		return false
	}
	_, ok := users.ByServiceAccount(l.Token.Subject)
	return ok
}
