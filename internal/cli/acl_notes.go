package cli

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/cli/aclrule"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/output"
	"kaasd/internal/cli/tenantadmin"
)

// checkNew rejects a selection that cannot match on this broker, and notes where new ACLs do not
// have the effect that they suggest.
func (l *aclCommand) checkNew(ctx context.Context, cluster *client.Cluster, selection aclrule.Selection, acls []aclrule.ACL) error {
	doubts, err := selection.CheckFor(sync.OnceValue(func() bool { return cluster.Identify(ctx).QuotaModel != "" }))
	if err != nil {
		return err
	}
	for _, doubt := range append(selection.Doubts(), doubts...) {
		l.note("note: %s", doubt)
	}
	l.noteSuperUsers(ctx, cluster, selection)
	existing, _ := cluster.ACLs(ctx) // the request to add them reports the same errors
	if n := len(slices.DeleteFunc(slices.Clone(acls), func(a aclrule.ACL) bool { return !slices.Contains(existing, a) })); n > 0 {
		l.note("note: %s already", output.Count(n, "of these ACLs exists", "of these ACLs exist"))
	}
	if denials := selection.Overriding(existing); len(denials) > 0 {
		l.note("note: %s, such as: %s", output.Count(len(denials), "denial takes precedence", "denials take precedence"), denials[0])
	}
	return nil
}

// noteSuperUsers returns the super users, as far as the broker names them.
func (l *aclCommand) noteSuperUsers(ctx context.Context, cluster *client.Cluster, selection aclrule.Selection) []string {
	if len(selection.Users()) == 0 || !cluster.Allows(ctx, kmsg.ACLOperationDescribeConfigs) {
		return nil
	}
	superUsers := tenantadmin.VisibleSuperUsers(ctx, cluster)
	for _, user := range selection.Users() {
		if slices.Contains(superUsers, user) {
			l.note("note: %s is a super user, to whom no ACL applies", user)
		}
	}
	return superUsers
}

// noteRightsWithoutACL names what the selected users may do although no ACL says so.
func (l *aclCommand) noteRightsWithoutACL(ctx context.Context, cluster *client.Cluster, selection aclrule.Selection) {
	if len(selection.Users()) == 0 {
		return
	}
	superUsers := l.noteSuperUsers(ctx, cluster, selection)
	tenants := nameOwners(ctx, cluster)
	for _, user := range selection.Users() {
		t := tenants.OfUser(user)
		if t == nil || t.Prefix == "" || slices.Contains(superUsers, user) {
			continue
		}
		if t.HasFullAccess(user) {
			l.note("note: %s is in tenant %s, and needs no ACL for the names that begin with %q", user, t.Name, t.Prefix)
		}
	}
}
