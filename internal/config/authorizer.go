package config

import (
	"fmt"
	"iter"
	"net"
	"slices"
	"strings"

	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/credstore"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
)

// AuthorizerRemedy names the lines that turn the authorizer on. They keep the defaults that would end with it.
//
// It leaves out allow.everyone.if.no.acl.found, which opens the cluster to every login unless that has a rule.
func (c *Broker) AuthorizerRemedy() string {
	lines := []string{"authorizer.class.name=acl"}
	if len(c.Access.SuperUsers) == 0 {
		admin := kafka.User("admin")
		if !c.HasLogins() {
			admin = kafka.Anonymous
		}
		lines = append(lines, "super.users="+admin.String())
	}
	if len(c.CredentialsRequiredFor) > 0 {
		lines = append(lines, "credentials.required.for="+strings.Join(c.CredentialsRequiredFor, ","))
	}
	if c.HTTP.File == "" && isExposed(c.HTTP.Listen) {
		lines = append(lines, "http.config.file for a remote Prometheus")
	}
	return fmt.Sprintf(`to lock no client out, follow "Name the authorizer" in docs/security.md; or set %s, and give every client an ALLOW rule`,
		strings.Join(lines, ", "))
}

// CheckAllowRules rejects the rules that would restrict nothing, because no authorizer is named.
func (c *Broker) CheckAllowRules(acls iter.Seq[kafka.ACL]) error {
	if c.Access.Enabled {
		return nil
	}
	for a := range acls {
		if a.NeedsAuthorizer() {
			return fmt.Errorf("the rule %q needs a named authorizer, because this version would otherwise open that %s to every client (%s)",
				a, strings.ToLower(a.Type.String()), c.AuthorizerRemedy())
		}
	}
	return nil
}

// CheckFileACLs rejects a credentials file with a rule that this broker would not enforce.
func (c *Broker) CheckFileACLs(file *credstore.Snapshot) error {
	if err := c.CheckAllowRules(slices.Values(file.ACLs)); err != nil {
		return err
	}
	return c.checkDenials(file)
}

// checkDenials rejects a DENY rule for clients without a login if, by default, they can bypass all ACLs.
func (c *Broker) checkDenials(file *credstore.Snapshot) error {
	who, remedy := "local clients without a login", "set super.users=User:admin"
	switch {
	case c.Access.Enabled || !c.admitsAnonymous():
		return nil
	case !c.HasLogins():
		who, remedy = "clients without a login", "set authorizer.class.name=acl"
	case len(c.Access.SuperUsers) > 0:
		return nil
	}
	for _, a := range file.ACLs {
		coversAnonymous := a.Principal == kafka.Anonymous.String() || a.Principal == kafka.User(kafka.Wildcard).String()
		if coversAnonymous && a.Permission == kafka.PermissionDeny {
			return fmt.Errorf("the rule %s would not stop %s, which bypass ACLs (%s, or remove the rule)", a, who, remedy)
		}
	}
	return nil
}

func (c *Broker) admitsAnonymous() bool {
	return c.anyListener(func(l server.Listener) bool { return !c.authenticates(l) })
}

// AdmitsLocalAnonymous reports whether a client without a login can have a connection to l that server.Conn.IsLocal.
func (c *Broker) AdmitsLocalAnonymous(l server.Listener) bool {
	bound, _, _ := net.SplitHostPort(l.Address)
	bindsLoopback := IsWildcard(bound) || server.IsLoopbackHost(bound)
	return !c.authenticates(l) && bindsLoopback && server.IsLoopbackHost(l.Host)
}

// hasDefaultSuperUsers reports whether auth.DefaultSuperUsers applies.
func (c *Broker) hasDefaultSuperUsers() bool {
	return c.HasDefaultAuthorizer() && len(c.Access.SuperUsers) == 0
}

// WarnAboutListeners logs each listener on which a client without a login can connect, but by default not administer.
// A running broker passes its own listeners, because advertised.listeners.file can change them.
func (c *Broker) WarnAboutListeners(log *zap.Logger, listeners []server.Listener) {
	for _, l := range listeners {
		if c.hasDefaultSuperUsers() && !c.authenticates(l) && !c.AdmitsLocalAnonymous(l) {
			log.Warn(fmt.Sprintf("listener %s: no client without a login is a super user, because the listener is not on loopback "+
				"or does not advertise localhost (%s)", l.Name, auth.AnonymousRemedy))
		}
	}
}

// StoredAccess is what the Kafka API has stored about users.
type StoredAccess interface {
	HasScram(user string) bool
	ACLs() []kafka.ACL
}

// NoAdministrator returns a warning if no client can change a quota, and otherwise "". stored is nil if it is unknown.
func (c *Broker) NoAdministrator(file *credstore.Snapshot, stored StoredAccess) string {
	isOpen := !c.HasLogins() && !c.Access.Enabled || c.Access.Enabled && c.Access.AllowEveryoneIfNoACL
	hasPassword := func(user string) bool { return stored != nil && stored.HasScram(user) }
	// Only the operator knows the subjects of certificates and tokens.
	hasOtherLogins := len(c.Access.SuperUsers) > 0 && (c.RequestsClientCertificates() || c.anyListener(c.usesOAuth))
	canLogIn := func(principal string) bool {
		user := strings.TrimPrefix(principal, kafka.PrincipalUser+":")
		if user == kafka.Anonymous.Name && c.hasDefaultSuperUsers() {
			return c.anyListener(c.AdmitsLocalAnonymous)
		}
		if user == kafka.Anonymous.Name {
			return c.admitsAnonymous()
		}
		return c.declaresLogin(user, file) || hasPassword(user) || hasOtherLogins
	}
	switch {
	case isOpen || slices.ContainsFunc(c.SuperUsers(), canLogIn):
		return ""
	case grantsAdministration(file.ACLs) || stored != nil && grantsAdministration(stored.ACLs()):
		return ""
	case c.hasDefaultSuperUsers():
		return "no login can change quotas, users, ACLs or broker configs unless its name is admin, " +
			"and none in the credentials file or the settings has that name (list your administrators in super.users)"
	}
	return "no login can change quotas, users, ACLs or broker configs, because super.users names none " +
		"of the credentials file or the settings (list your administrators there)"
}

func (c *Broker) declaresLogin(user string, file *credstore.Snapshot) bool {
	inJAAS := c.anyListener(func(l server.Listener) bool { return c.PlainUsers[l.Name][user] != "" })
	return file.Users[user] != nil || c.ScramUsers[user] != "" || inJAAS
}

func grantsAdministration(acls []kafka.ACL) bool {
	return slices.ContainsFunc(acls, func(a kafka.ACL) bool {
		alters := a.Operation == kafka.OpAll || a.Operation == kafka.OpAlter || a.Operation == kafka.OpAlterConfigs
		return alters && a.Type == kafka.ResourceCluster && a.Permission == kafka.PermissionAllow
	})
}
