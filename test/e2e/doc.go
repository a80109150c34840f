// Package e2e tests the kaasd binary with Apache Kafka's own tools and applications.
// The tests need the build tag e2e and the programs that scripts/install.sh installs.
// "make e2e" runs them.
package e2e
