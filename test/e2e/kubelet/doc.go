// Package kubelet follows the Helm chart's guides on a Kubernetes node (see kaasd/test/harness/kubelet).
// Each test starts its own node in a sandbox, and runs the guides' commands as they are printed.
//
// The node has Kubernetes 1.34, containerd, kube-proxy, CoreDNS with a cache of 30 s, and a taint. Its
// registry needs a login, and the namespace enforces the restricted Pod Security Standard. Java and
// franz-go produce numbered records with their defaults, and each number must equal its offset.
//
// The tests also make an operator's mistakes, such as a wrong storage class, a missing toleration or
// a wrong password, and let imports and replacements of members fail halfway.
//
// The tests need SOAK=1, Linux with cgroups version 1, root and scripts/install-soak.sh.
package kubelet
