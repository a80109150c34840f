package kubelet

import (
	"fmt"

	"kaasd/test/harness"
)

// startControlPlane starts etcd, the API server, the controllers and the scheduler. One self-signed
// certificate serves every purpose, and makes each component an administrator.
func (n *Node) startControlPlane() {
	cert, key, kubeconfig := n.dir+"/tls.crt", n.dir+"/tls.key", n.dir+"/kubeconfig"
	n.Run(fmt.Sprintf("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /O=system:masters/CN=admin"+
		" -addext subjectAltName=IP:%s,IP:%s -out %s -keyout %s", Address, apiService, cert, key))
	n.write("kubeconfig", fmt.Sprintf(`
apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: "https://%s:6443", certificate-authority: %[2]q}}]
users: [{name: test, user: {client-certificate: %[2]q, client-key: %[3]q}}]
contexts: [{name: test, context: {cluster: test, user: test}}]
current-context: test
`, Address, cert, key))

	etcd := n.startDaemon("etcd", "--data-dir", n.dir+"/etcd", "--unsafe-no-fsync")
	harness.Must(n.t, etcd.WaitForOutput("ready to serve client requests"))
	n.startDaemon("kube-apiserver", "--etcd-servers", "http://127.0.0.1:2379",
		"--bind-address", Address, "--advertise-address", Address, "--service-cluster-ip-range", serviceRange,
		"--cert-dir", n.dir, "--tls-cert-file", cert, "--tls-private-key-file", key,
		"--client-ca-file", cert, "--authorization-mode", "RBAC",
		"--kubelet-client-certificate", cert, "--kubelet-client-key", key, "--kubelet-preferred-address-types", "InternalIP",
		"--service-account-issuer", "https://kubernetes.default.svc",
		"--service-account-key-file", cert, "--service-account-signing-key-file", key)
	n.Await("kubectl get --raw /readyz")
	n.startDaemon("kube-controller-manager", "--kubeconfig", kubeconfig, "--leader-elect=false", "--secure-port=0",
		"--root-ca-file", cert, "--service-account-private-key-file", key, "--flex-volume-plugin-dir", n.dir+"/plugins")
	n.startDaemon("kube-scheduler", "--kubeconfig", kubeconfig, "--leader-elect=false", "--secure-port=0")
}
