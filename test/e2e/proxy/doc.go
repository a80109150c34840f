// Package proxy tests brokers and real clients behind HAProxy, with the configuration deploy/haproxy/haproxy.cfg.
// Each test runs in a sandbox whose loopback has the guide's addresses, so that file needs no change.
// The tests are the part "proxy" of the soak.
package proxy
