// Package kubelet runs a Kubernetes cluster of one node inside a sandbox (see kaasd/test/harness/sandbox):
// the control plane, a kubelet on containerd, kube-proxy and CoreDNS.
//
//	if !sandbox.Enter(t) {
//		return
//	}
//	node := kubelet.Start(t)
//	node.Publish("registry.example/kaasd:1", kubelet.KaasdImage(harness.Binary(t)))
//	node.Run("helm install ...")
//
// Afterwards the test's process has kubectl and helm in its PATH, resolves the cluster's names, and
// reaches pods and Services. The node differs from a real one in these ways:
//
//   - Images are stand-ins, which it pulls from a registry in the test's process.
//   - Volumes are directories that exist in advance, in the classes "standard" (the default) and "fast".
//   - It does not forward packets, because /proc/sys is read-only. A pod reaches other pods and the
//     API server, but not the cluster IP of another Service.
//   - Nothing enforces a NetworkPolicy.
//
// It needs Linux with cgroups version 1, root, scripts/install.sh and scripts/install-soak.sh.
package kubelet
