package broker

import (
	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/credstore"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
)

// applyFileACLs passes the ACLs of the credentials file to the authorizer.
func (b *Broker) applyFileACLs(file *credstore.Snapshot) {
	if a, ok := b.handlers.Authorizer.(*auth.Standard); ok {
		a.UseFile(auth.NewIndex(file.ACLs))
		b.warnAboutVoidACLs(file.ACLs, nil, b.metadata.Image().Tenants())
		if b.tenantFile != nil {
			b.tenantApplier.TenantsChanged() // a corrected rule can finish a pending entry
		}
	} else if len(file.ACLs) > 0 {
		b.log.Warn("credentials: ACLs are not enforced, because no listener has logins (add a SASL listener)",
			zap.Int("count", len(file.ACLs)), zap.Stringer("first", file.ACLs[0]))
	}
}

// recheckFileACLs covers a namespace that is stored after the credentials file was loaded.
func (b *Broker) recheckFileACLs(old, next *metadata.Image) {
	if !old.Tenants().SameExceptTeamKeys(next.Tenants()) {
		b.warnAboutVoidACLs(b.handlers.Credentials().ACLs, old.Tenants(), next.Tenants())
	}
}

// warnAboutVoidACLs logs the ACLs that the namespaces of next make void, and those of old did not.
func (b *Broker) warnAboutVoidACLs(acls []kafka.ACL, old, next *stored.Set) {
	var first kafka.ACL
	count := 0
	for _, a := range acls {
		// A DENY rule of the file also matches the names that its user sees.
		if a.Permission == kafka.PermissionDeny || next.WhyVoid(a) == "" || old.WhyVoid(a) != "" {
			continue
		}
		if count == 0 {
			first = a
		}
		count++
	}
	if count > 0 {
		b.log.Warn("credentials: ACLs have no effect, because they name something outside their user's namespace",
			zap.Int("count", count), zap.Stringer("first", first), zap.String("reason", next.WhyVoid(first)))
	}
}
