//go:build e2e

package kubernetes

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"strings"
	"testing"
	"time"

	"kaasd/test/harness"
)

// testBundledEtcd checks what needs no running member. test/e2e/kubelet runs the members.
func (c *cluster) testBundledEtcd(t *testing.T) {
	values := valuesFile(t, guideBlock(t, "Cluster mode"))
	r := c.install(t, "bundled", "--values", values, "--no-hooks", "--set", "cluster.stopped=true,cluster.job.command=recover")
	r.admit("apps/v1", "statefulsets/kaasd-etcd")
	r.admit("batch/v1", "jobs/kaasd-recover")
	must(t, c.get(r.path("policy/v1", "poddisruptionbudgets/kaasd-etcd"), nil))
	peer := func(name string) string {
		return "{podSelector: {matchLabels: {app.kubernetes.io/instance: kaasd, app.kubernetes.io/name: " + name + "}}}"
	}
	r.wantIngress("kaasd-etcd", `
- {ports: [{port: 2379, protocol: TCP}, {port: 2380, protocol: TCP}], from: [`+peer("kaasd-etcd")+`]}
- {ports: [{port: 2379, protocol: TCP}], from: [`+peer("kaasd")+", "+peer("kaasd-job")+"]}")

	member := r.secret("kaasd-etcd-member").Data
	pair, err := tls.X509KeyPair(member["tls.crt"], member["tls.key"])
	must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(r.secret("kaasd-etcd-client").Data["ca.crt"])
	inTenYears := time.Now().AddDate(10, 0, -1)
	_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: "kaasd-etcd-2.kaasd-etcd.bundled.svc", CurrentTime: inTenYears})
	must(t, err)

	upgrade := []string{"upgrade", "kaasd", chart, "--namespace", r.namespace, "--values", values, "--no-hooks"}
	harness.Run(t, c.helm(t, upgrade...))
	if !bytes.Equal(r.secret("kaasd-etcd-member").Data["tls.key"], member["tls.key"]) {
		t.Error("an upgrade has replaced the members' key")
	}
	rendered, err := c.helm(t, "template", "kaasd", chart, "--namespace", r.namespace, "--values", values, "-s", "templates/etcd-secrets.yaml").Output()
	must(t, err)
	first := strings.Split(string(rendered), "---\n")[1]
	err = c.request(http.MethodPatch, r.path("v1", "secrets/kaasd-etcd-member"), first, nil)
	if err == nil || !strings.Contains(err.Error(), "immutable") {
		t.Errorf("a second rendering: got %v, want an immutable Secret", err)
	}

	fails := func(want string, args ...string) {
		t.Helper()
		if out, err := c.helm(t, args...).CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
			t.Errorf("helm %s: got %v, want an error with %q:\n%s", args, err, want, out)
		}
	}
	r.delete("v1", "secrets/kaasd-etcd-client")
	fails("only one of the Secrets", upgrade...)
	harness.Run(t, c.helm(t, append(upgrade, "--set", "cluster.stopped=true")...)) // a renewal's first step
	fails("only one of the Secrets", append(upgrade, "--set", "cluster.stopped=true,cluster.job.command=recover")...)
	must(t, c.request(http.MethodPost, r.path("v1", "configmaps"), "metadata: {name: old-kaasd-etcd-formed}", nil))
	fails("but no volumes", "install", "old", chart, "--namespace", r.namespace, "--values", values, "--no-hooks")
	long := strings.Repeat("a", 42)
	fails(long+`-kaasd" may have at most 47`, "template", long, chart, "--values", values)
	for value, want := range map[string]string{
		"cluster.etcd.endpoints={https://a.example}":                        "only one of cluster.etcd.bundled and cluster.etcd.endpoints",
		"cluster.enabled=false":                                             "require cluster.enabled",
		"cluster.etcd.clientSecret=client":                                  "all or none",
		"cluster.etcd.user=kaasd,cluster.etcd.passwordSecret=a":             "uses certificates",
		"cluster.job.command=recover":                                       "requires cluster.stopped=true",
		"cluster.job.command=import,cluster.replicas=0":                     "requires cluster.job.claim",
		"cluster.job.command=import,cluster.job.claim=a,cluster.replicas=0": "requires quota.scope",
		"fullnameOverride=" + strings.Repeat("a", 48):                       "47 characters",
	} {
		fails(want, "template", chart, "--values", values, "--set", value)
	}
}
