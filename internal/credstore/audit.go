package credstore

import (
	"reflect"
	"slices"

	"go.uber.org/zap"

	"kaasd/internal/input/watch"
	"kaasd/internal/kafka"
)

// auditChanges logs each difference between two snapshots. Changes to existing users come
// first, so that a bulk import cannot push them beyond the limit on lines.
func auditChanges(a *watch.Audit, old, next *Snapshot, forecast func(kafka.Entity) zap.Field) {
	defer a.Close()
	if forecast == nil {
		forecast = func(kafka.Entity) zap.Field { return zap.Skip() }
	}
	for u, n := range old.pairedWith(next) {
		if n != nil {
			auditUser(a, u, n, forecast)
		}
	}
	for u, n := range old.pairedWith(next) {
		if n == nil {
			a.Log("user removed", u.auditFields()...)
			auditACLs(a, "ACL removed", u.ACLs, nil)
		}
	}
	for n, u := range next.pairedWith(old) {
		if u == nil {
			a.Log("user added", n.auditFields()...)
			auditACLs(a, "ACL added", n.ACLs, nil)
		}
	}
}

func (u *User) auditName() zap.Field { return zap.String("user", kafka.TruncateName(u.Username)) }

func (u *User) auditFields() []zap.Field {
	return []zap.Field{u.auditName(), zap.String("auth_type", kafka.TruncateName(u.AuthType)), zap.Any("quotas", u.QuotaFields())}
}

// ChangedCredentials returns the users that next adds, removes or gives another credential.
func ChangedCredentials(old, next *Snapshot) (names []string) {
	for u, n := range old.pairedWith(next) {
		if n == nil || len(changedCredentialFields(u, n)) > 0 {
			names = append(names, u.Username)
		}
	}
	for n, u := range next.pairedWith(old) {
		if canLogin, _ := n.CanLogin(); u == nil && canLogin {
			names = append(names, n.Username)
		}
	}
	return names
}

// changedCredentialFields returns the names of fields, never their values.
func changedCredentialFields(old, next *User) (changed []string) {
	note := func(field string, same bool) {
		if !same {
			changed = append(changed, field)
		}
	}
	note("authType", old.AuthType == next.AuthType)
	note("scram", reflect.DeepEqual(old.Scram, next.Scram))
	note("plainPassword", reflect.DeepEqual(old.password, next.password))
	note("tlsCN", old.TLSCN == next.TLSCN)
	note("serviceAccount", reflect.DeepEqual(old.ServiceAccount, next.ServiceAccount))
	return changed
}

func auditUser(a *watch.Audit, old, next *User, forecast func(kafka.Entity) zap.Field) {
	if changed := changedCredentialFields(old, next); len(changed) > 0 {
		a.Log("credential changed", next.auditName(), zap.String("auth_type", kafka.TruncateName(next.AuthType)), zap.Strings("fields", changed))
	}
	if !sameQuotas(old, next) {
		a.Log("base quota changed", zap.String("entity", "user "+kafka.TruncateName(next.Username)),
			zap.Any("old", old.QuotaFields()), zap.Any("new", next.QuotaFields()), forecast(kafka.UserEntity(next.Username)))
	}
	if !slices.Equal(old.ACLs, next.ACLs) {
		auditACLs(a, "ACL removed", old.ACLs, next.ACLs)
		auditACLs(a, "ACL added", next.ACLs, old.ACLs)
	}
}

// auditACLs logs the ACLs that others lacks.
func auditACLs(a *watch.Audit, message string, acls, others []kafka.ACL) {
	common := make(map[kafka.ACL]bool, len(others))
	for _, acl := range others {
		common[acl] = true
	}
	for _, acl := range acls {
		if !common[acl] {
			a.Log(message, zap.Stringer("acl", acl))
		}
	}
}
