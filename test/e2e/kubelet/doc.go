// Package kubelet follows the Helm chart's guides on a Kubernetes node (see kaasd/test/harness/kubelet).
// Each test starts its own node in a sandbox, and runs the guides' commands as they are printed.
//
// The tests need SOAK=1, Linux, root and scripts/install-soak.sh.
package kubelet
