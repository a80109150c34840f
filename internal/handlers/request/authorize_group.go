package request

import (
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// AuthorizeGroupRead checks the permission that group members need.
func (c *Call) AuthorizeGroupRead(name string) error {
	return c.Authorize(kafka.OpRead, kafka.GroupResource(name))
}

// AdmitShareGroup checks that share groups are enabled, and authorizes op.
func (c *Call) AdmitShareGroup(op kafka.Operation, name string) error {
	return c.AdmitGroupProtocol(metadata.ShareVersion, true, op, name)
}

// AdmitGroupProtocol returns an error unless a group protocol is enabled, both in the configuration
// and as feature f, and the client may perform op on the group.
func (c *Call) AdmitGroupProtocol(f metadata.Feature, enabled bool, op kafka.Operation, name string) error {
	switch {
	case !enabled:
		return kafka.Errorf(kafka.UnsupportedVersion, "the group protocol is not listed in group.coordinator.rebalance.protocols")
	case c.Image.FeatureLevel(f) == 0:
		return kafka.Errorf(kafka.UnsupportedVersion, "the group protocol is disabled: feature %s is at level 0", f.Name)
	}
	return c.Authorize(op, kafka.GroupResource(name))
}

// AuthorizeTxnGroup checks the permissions for committing offsets in a transaction.
func (c *Call) AuthorizeTxnGroup(transactionalID, group string) error {
	if err := c.AuthorizeTxn(transactionalID); err != nil {
		return err
	}
	return c.AuthorizeGroupRead(group)
}
