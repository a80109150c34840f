// Package teamtools runs the steps of docs/team-tools.md for two teams, with OpenTofu, its Kafka
// provider and kaskade.
//
// The test runs in a sandbox (see kaasd/test/harness/sandbox), so it uses the guide's ports and
// no tool can reach another host. It needs SOAK=1, Linux, root and scripts/install-soak.sh.
package teamtools
