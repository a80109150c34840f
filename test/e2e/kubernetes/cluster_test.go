//go:build e2e

package kubernetes

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"kaasd/test/harness"
)

// cluster is an API server with its etcd, and the binaries that its pods run.
type cluster struct {
	dir, address, etcd, token string
	server                    *harness.Process
	client                    *http.Client
	binaries                  map[string]string // by container name

	// One self-signed certificate for 127.0.0.1 with CN=carol serves every purpose.
	certFile, keyFile string
	roots             *x509.CertPool
}

func tool(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(harness.Cache("kubernetes", "bin", name), args...)
	cmd.Env = []string{"GOGC=400"} // and no proxy or cluster from the caller's environment
	return cmd
}

func startCluster(t testing.TB) *cluster {
	dir := t.TempDir()
	c := &cluster{
		dir: dir, token: rand.Text(), certFile: dir + "/tls.crt", keyFile: dir + "/tls.key", roots: x509.NewCertPool(),
		binaries: map[string]string{"kaasd": harness.Binary(t), "kaasd-sync": buildSync(t)},
	}
	harness.Run(t, exec.Command("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
		"-subj", "/CN=carol", "-addext", "subjectAltName=IP:127.0.0.1", "-out", c.certFile, "-keyout", c.keyFile))
	c.roots.AppendCertsFromPEM(readFile(t, c.certFile))
	c.client = &http.Client{Timeout: harness.Timeout, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: c.roots}}}
	must(t, os.WriteFile(dir+"/tokens.csv", []byte(c.token+",admin,admin,system:masters\n"), 0o600))

	c.etcd = "http://" + harness.FreeAddress()
	peer := "http://" + harness.FreeAddress()
	etcd, err := harness.Start(tool("etcd", "--data-dir", dir+"/etcd", "--unsafe-no-fsync", "--listen-client-urls", c.etcd, "--advertise-client-urls", c.etcd,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "default="+peer))
	must(t, err)
	t.Cleanup(func() {
		if c.server != nil {
			c.server.Kill()
		}
		etcd.Kill()
	})
	must(t, etcd.WaitForOutput("ready to serve client requests"))
	c.address = harness.FreeAddress()
	c.startServer(t)
	return c
}

// buildSync has no time limit, because the build cache may be empty.
func buildSync(t testing.TB) string {
	path := filepath.Join(t.TempDir(), "kaasd-sync")
	if out, err := exec.Command("go", "build", "-ldflags=-s", "-o", path, "kaasd/cmd/kaasd-sync").CombinedOutput(); err != nil {
		t.Fatalf("build kaasd-sync: %v\n%s", err, out)
	}
	return path
}

// startServer starts kube-apiserver. On an overloaded machine it can miss one of its
// fixed startup deadlines and exit, so it is restarted, as a kubelet would do.
func (c *cluster) startServer(t testing.TB) {
	host, port, err := net.SplitHostPort(c.address)
	must(t, err)
	for range 3 {
		c.server, err = harness.Start(tool("kube-apiserver", "--etcd-servers", c.etcd,
			"--bind-address", host, "--advertise-address", host, "--secure-port", port, "--endpoint-reconciler-type", "none",
			"--cert-dir", c.dir, "--tls-cert-file", c.certFile, "--tls-private-key-file", c.keyFile,
			"--token-auth-file", c.dir+"/tokens.csv", "--authorization-mode", "RBAC", "--service-cluster-ip-range", "192.0.2.0/24",
			"--service-account-issuer", "https://"+c.address, "--service-account-key-file", c.certFile, "--service-account-signing-key-file", c.keyFile,
			"--enable-admission-plugins", "OwnerReferencesPermissionEnforcement"))
		must(t, err)
		if err = c.server.WaitUntil(func() bool { return c.get("/readyz", nil) == nil }); err == nil {
			return
		}
		t.Log(err)
		c.server.Kill()
	}
	t.Fatal("kube-apiserver does not start")
}

// request sends YAML or JSON as the administrator. PATCH is a server-side apply. The
// response is decoded into out unless that is nil.
func (c *cluster) request(method, path, body string, out any) error {
	req, err := http.NewRequest(method, "https://"+c.address+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+c.token)
	req.Header.Set("Content-Type", "application/yaml")
	if method == http.MethodPatch {
		req.Header.Set("Content-Type", "application/apply-patch+yaml")
		req.URL.RawQuery = "fieldManager=test&force=true"
	}
	resp, err := c.client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, data)
	}
	if err != nil || out == nil {
		return err
	}
	return json.Unmarshal(data, out)
}

func (c *cluster) get(path string, out any) error { return c.request(http.MethodGet, path, "", out) }

// installCRD installs a CRD that accepts any content, in place of another project's. If the
// CRD exists, version replaces the one that it serves.
func (c *cluster) installCRD(t testing.TB, group, version, kind string) {
	plural := strings.ToLower(kind) + "s"
	must(t, c.request(http.MethodPatch, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/"+plural+"."+group, fmt.Sprintf(`
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[3]s.%[1]s}
spec:
  group: %[1]s
  scope: Namespaced
  names: {plural: %[3]s, kind: %[4]s}
  versions:
    - {name: v0, served: false, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
    - {name: %[2]s, served: true, storage: false, subresources: {status: {}},
       schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
`, group, version, plural, kind), nil))
	must(t, c.server.WaitUntil(func() bool {
		var discovery json.RawMessage
		return c.get("/apis/"+group+"/"+version, &discovery) == nil && strings.Contains(string(discovery), plural)
	}))
}

// kubeconfig writes a kubeconfig for a bearer token and returns its path.
func (c *cluster) kubeconfig(t testing.TB, token string) string {
	path := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, os.WriteFile(path, fmt.Appendf(nil, `
clusters: [{name: test, cluster: {server: "https://%s", certificate-authority: %q}}]
users: [{name: test, user: {token: %q}}]
contexts: [{name: test, context: {cluster: test, user: test}}]
current-context: test
`, c.address, c.certFile, token), 0o600))
	return path
}

func (c *cluster) helm(t testing.TB, args ...string) *exec.Cmd {
	cmd := tool("helm", append(args, "--kubeconfig", c.kubeconfig(t, c.token))...)
	cmd.Env = append(cmd.Env, "HOME="+t.TempDir())
	return cmd
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t testing.TB, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return data
}
