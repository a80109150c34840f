package broker

import (
	"fmt"
	"slices"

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
		b.warnAboutWideACLs(file.ACLs, b.metadata.Image().Tenants())
		if b.tenantFile != nil {
			b.warnAboutWideACLs(file.ACLs, b.tenantFile.Tenants())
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
		b.warnAboutWideACLs(b.handlers.Credentials().ACLs, next.Tenants())
	}
}

// warnAboutVoidACLs logs the ACLs that the namespaces of next make void, and those of old did not.
func (b *Broker) warnAboutVoidACLs(acls []kafka.ACL, old, next *stored.Set) {
	var first kafka.ACL
	count := 0
	for _, a := range acls {
		if next.WhyVoid(a) == "" || old.WhyVoid(a) != "" {
			continue
		}
		// A denial without effect leaves access open, so it is the one to name.
		isFirstDenial := a.Permission == kafka.PermissionDeny && first.Permission != kafka.PermissionDeny
		if count == 0 || isFirstDenial {
			first = a
		}
		count++
	}
	if count > 0 {
		b.log.Warn("credentials: ACLs have no effect, because they name something outside their user's namespace",
			zap.Int("count", count), zap.Stringer("first", first), zap.String("reason", next.WhyVoid(first)))
	}
}

// warnAboutWideACLs logs the ACLs that only their users' namespaces keep from other tenants.
// Both files and the stored tenants call for it, so it skips a repetition of its last warning.
func (b *Broker) warnAboutWideACLs(acls []kafka.ACL, tenants *stored.Set) {
	const maxLines = 20
	var reasons []string
	for _, a := range acls {
		if why := tenants.WhyTooWide(a); why != "" {
			reasons = append(reasons, why)
		}
	}
	reasons = slices.Compact(reasons) // a rule has one ACL for each operation
	if len(reasons) == 0 {
		return
	}
	shown := reasons[:min(len(reasons), maxLines)]
	text := fmt.Sprint(len(reasons), shown)
	last := b.wideACLs.Swap(text)
	if last == text {
		return
	}
	for _, why := range shown {
		b.log.Warn("credentials: a rule reaches other tenants whenever its user is outside its namespace",
			zap.String("reason", why), zap.Int("count", len(reasons)))
	}
}
