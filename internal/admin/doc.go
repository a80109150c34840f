// Package admin serves the broker's HTTP endpoints. All accept GET and HEAD,
// except /-/reload.
//
//	/                    index
//	/livez, /healthz     liveness probe
//	/readyz              readiness probe; ?verbose lists the checks
//	/metrics             Prometheus or OpenMetrics format
//	/v1/status           version, listeners and reload status
//	/v1/health           healthy, or what is wrong
//	/v1/quotas           quotas and usage by entity
//	/v1/quotas/resolve   effective quotas of a client or IP address
//	/v1/usage            usage by user and client ID
//	/v1/quotas/review    quotas beside peak rates
//	/v1/usage/peaks      peak one-minute rates
//	/v1/policy           pools, topic rules and the broker total
//	/v1/tenants          what each tenant holds, and its limits
//	/v1/history          byte rates and lags of the last 15 minutes
//	/v1/bottlenecks      shared limits that throttle, and who uses them up
//	/v1/connections      open Kafka connections
//	/v1/users            users, without secrets
//	/v1/topics           size and traffic of topics
//	/v1/groups           state and lag of groups
//	/v1/cluster          brokers and partition owners
//	/ui/                 web UI; see package ui
//	/-/reload            POST: reload watched files (Options.Lifecycle)
//	/debug/pprof/        Go runtime profiles (Options.Pprof)
//
// The endpoints are unauthenticated unless Options.WebConfig adds TLS or basic
// authentication; see package webconfig. POST requests from web pages are
// rejected. The number of connections, the CPU time of TLS handshakes and the
// memory of scrapes and listings are limited; see gate.go. Probes never wait.
//
// Every response has security headers and is not cacheable, except those that
// net/http generates for malformed requests: 400, 417, 431, 501, 505, and plain
// HTTP on a TLS port.
//
// All data comes from Deps. JSON responses are UTF-8 and end with a newline.
// Control and bidirectional formatting characters are escaped, and times are
// RFC 3339 in UTC.
package admin
