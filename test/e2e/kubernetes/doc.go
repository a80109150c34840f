// Package kubernetes tests the Helm chart and kaasd-sync against helm, kube-apiserver and
// etcd on loopback. No kubelet runs: the tests start each pod's binary with the
// arguments that the API server stores, and project its volumes into directories.
package kubernetes
