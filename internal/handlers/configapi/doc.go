// Package configapi serves the APIs that describe, list and alter the configs of topics, groups,
// brokers and the logger.
//
// Stored tenants are the broker configs kaasd.*, so Kafka's tools can administer them. This
// package passes those operations to package tenantconfig (tenant_configs.go), and gives it a
// view of the broker (tenant_broker.go). The config kaasd.plan shows the effects of a change
// before it is made (describe_plan.go).
package configapi
