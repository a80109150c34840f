// Package tenantconfig administers the stored tenants, and decides what their members and admins
// may do without a permission on the cluster.
//
// It sees a request only as a Client, and the rest of the broker only through the metadata and
// Broker. It cannot reach a connection, a log or a coordinator.
//
// # Changing a tenant
//
// A stored tenant is a set of broker configs kaasd.*, so no API is its own. A change comes from an
// operator (edit.go), a tenant's admin (self_service.go) or the tenant file (file.go). Service.edit
// validates each, and returns the records for the metadata log. Package broker then gives the new
// tenants to packages quota and tenant. plan.go shows the effects of a change beforehand.
//
// Plan and PlanSelfService run inside a metadata update, and may run again after a conflict.
// They take the image of that update, because the client's may be outdated.
package tenantconfig
