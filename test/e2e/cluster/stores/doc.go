// Package stores tests the etcd and S3 clients against real servers. It needs the build
// tag e2e.
package stores
