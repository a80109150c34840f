package handlers

import (
	"strings"

	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
)

// supportedOperations lists the ACL operations that Kafka defines for each resource
// type.
var supportedOperations = map[kafka.ResourceType][]kafka.Operation{
	kafka.ResourceCluster: {kafka.OpCreate, kafka.OpAlter, kafka.OpDescribe, kafka.OpClusterAction, kafka.OpDescribeConfigs,
		kafka.OpAlterConfigs, kafka.OpIdempotentWrite},
	kafka.ResourceTopic: {kafka.OpRead, kafka.OpWrite, kafka.OpCreate, kafka.OpDelete, kafka.OpAlter, kafka.OpDescribe,
		kafka.OpDescribeConfigs, kafka.OpAlterConfigs},
	kafka.ResourceGroup: {kafka.OpRead, kafka.OpDelete, kafka.OpDescribe, kafka.OpDescribeConfigs, kafka.OpAlterConfigs},
}

// clusterOperations returns the client's authorized operations on the cluster, or 0
// without the Describe permission.
func (c *call) clusterOperations() int32 {
	if !c.isAuthorized(kafka.OpDescribe, kafka.Cluster) {
		return 0
	}
	return c.operations(kafka.Cluster)
}

// operations returns the client's authorized operations on r as a bit set (KIP-430).
func (c *call) operations(r kafka.Resource) int32 {
	var bits int32
	for _, op := range supportedOperations[r.Type] {
		if c.isAuthorized(op, r) {
			bits |= 1 << op
		}
	}
	return bits
}

// isAuthorized reports whether the client may perform op on r. It logs nothing.
func (c *call) isAuthorized(op kafka.Operation, r kafka.Resource) bool {
	if c.names.Imports(r) {
		return c.mayUseImport(op, r)
	}
	r, inside := c.names.Scope(r)
	return inside && c.h.Authorizer.Authorize(c.caller(), op, r)
}

// authorize logs a denial and returns an error unless the client may perform op on r.
func (c *call) authorize(op kafka.Operation, r kafka.Resource) error {
	if err := c.checkName(r); err != nil {
		return err
	}
	if c.isAuthorized(op, r) {
		return nil
	}
	return c.deny(op, r)
}

// deny logs and reports a denial, and returns its error.
func (c *call) deny(op kafka.Operation, r kafka.Resource) error {
	c.logDenial(op, r)
	err := c.errNoPermission(op, r)
	c.noteDenial(op, r, err)
	return err
}

func (c *call) errNoPermission(op kafka.Operation, r kafka.Resource) error {
	if c.names.Imports(r) {
		return c.errImportDenied(op, r)
	}
	if c.names.Contains(r) {
		r.Name = c.names.Local(r)
	} else if r.Type == kafka.ResourceCluster {
		return kafka.Errorf(kafka.ClusterAuthorizationFailed, "%s is in a namespace, and so has no permission for %s on %s", c.principal(), op, r)
	}
	if op == kafka.OpCreate && r.Type == kafka.ResourceTopic && c.names == nil {
		if t := auth.TenantOf(c.image, c.principal()); t != nil && !strings.HasPrefix(r.Name, t.Prefix) {
			return kafka.Errorf(kafka.TopicAuthorizationFailed,
				"%s has no permission for %s on %s (tenant %s has no namespace, so begin the name with its prefix %q)",
				c.principal(), op, r, t.Name, t.Prefix)
		}
	}
	remedy := ""
	if r.Type == kafka.ResourceCluster && auth.IsDefault(c.h.Authorizer) {
		remedy = " (use a login in super.users, by default admin, or add this user to that setting)"
	}
	return kafka.Errorf(authorizationCodes[r.Type], "%s has no permission for %s on %s%s", c.principal(), op, r, remedy)
}

// logDenial logs each combination of principal, operation and resource at most once per
// limit.LogInterval. Many responses have no error message, so operators need the log to
// see which principal was denied.
func (c *call) logDenial(op kafka.Operation, r kafka.Resource) {
	fields, ok := c.allowLog(&c.h.denialLog, func() string { return op.String() + " " + kafka.TruncateName(r.String()) })
	if ok {
		c.h.log.Info("denied", append(fields, zap.String("api", c.route.Name),
			zap.Stringer("operation", op), zap.String("resource", kafka.TruncateName(r.String())))...)
	}
}

var authorizationCodes = map[kafka.ResourceType]kafka.Code{
	kafka.ResourceTopic:           kafka.TopicAuthorizationFailed,
	kafka.ResourceGroup:           kafka.GroupAuthorizationFailed,
	kafka.ResourceCluster:         kafka.ClusterAuthorizationFailed,
	kafka.ResourceTransactionalID: kafka.TransactionalIDAuthorizationFailed,
	kafka.ResourceUser:            kafka.DelegationTokenAuthorizationFailed,
}
