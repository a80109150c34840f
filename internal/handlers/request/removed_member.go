package request

import (
	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/server"
)

// This file denies everything to a member whose removal in the tenant file is pending. Its logins fail and its
// connections close, because a member has rights that no authorizer decides, such as those of a tenant's admin.

// checkNotRemoved returns an error if the client is such a member. Any goroutine may call it.
func (s *Session) checkNotRemoved(m *metadata.Image) error {
	if s.Broker.TenantFile == nil || !s.Established() {
		return nil
	}
	user := s.Principal()
	t := auth.TenantOf(m, user)
	if !s.Broker.TenantFile.Removes(t, user.Name) {
		return nil
	}
	// A user who bypasses all ACLs owes no access to its tenant, and is needed to finish the change.
	if authorizer, ok := s.Broker.Authorizer.(*auth.Standard); !ok || authorizer.IsSuper(s.Caller()) {
		return nil
	}
	return kafka.Errorf(kafka.SASLAuthenticationFailed,
		"the tenant file removes the user %.256q from the tenant %s, and that change is pending "+
			"(finish it as kaasd tenant list says, or put the user back into users)", user.Name, t.Name)
}

// denyIfRemoved is checkNotRemoved for a request. It logs the cause, which a closed connection does not show.
func (c *Call) denyIfRemoved() error {
	err := c.checkNotRemoved(c.Image)
	if err == nil {
		return nil
	}
	if fields, ok := c.AllowLog(&c.Broker.denialLog, err.Error); ok {
		c.Broker.Log.Info("denied", append(fields, zap.String("api", c.Route.Name), zap.Error(err))...)
	}
	return err
}

// CloseRemovedMembers closes the connections of such members. A waiting fetch would otherwise get later records.
func (b *Broker) CloseRemovedMembers() {
	image := b.Metadata.Image()
	b.CloseSessions(func(other server.Session) bool {
		s, ok := other.(*Session)
		return ok && s.checkNotRemoved(image) != nil
	})
}
