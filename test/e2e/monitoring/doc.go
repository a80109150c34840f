// Package monitoring tests what an operator sees of a running broker: the web UI in headless
// Chromium, and the Grafana dashboard's queries in Prometheus. It needs the build tag e2e.
//
// The Go tests control the broker and its clients. They call the steps in browser/, which
// assert what the page shows. If SCREENSHOTS names a directory, every step saves a picture there.
package monitoring
