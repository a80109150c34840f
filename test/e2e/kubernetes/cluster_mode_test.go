//go:build e2e

package kubernetes

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"kaasd/test/harness"
)

// startReplica starts one pod of the StatefulSet. It expands variables as a kubelet does.
func (r *release) startReplica(index string) *pod {
	p := r.newPod("statefulsets/kaasd")
	container := &p.spec.Containers[0]
	// launch replaces each port with a loopback address, so the pod's IP address and name are dropped.
	fields := map[string]string{"metadata.labels['apps.kubernetes.io/pod-index']": index, "status.podIP": ""}
	hosts := strings.NewReplacer("[]", "", "kaasd-"+index+".kaasd-headless."+r.namespace+".svc", "")
	for i, arg := range container.Args {
		for _, variable := range container.Env {
			if value, ok := fields[variable.ValueFrom.FieldRef.FieldPath]; ok {
				arg = strings.ReplaceAll(arg, "$("+variable.Name+")", value)
			}
		}
		container.Args[i] = hosts.Replace(arg)
	}
	p.env = []string{} // nil would inherit the environment of the test
	p.start("kaasd ready")
	return p
}

func (c *cluster) testClusterMode(t *testing.T) {
	etcd, store := harness.RunEtcd(t, 1), harness.RunMinIO(t)
	r := c.install(t, "clustered", "--set", "sync.enabled=false,listeners.client.protocol=PLAINTEXT,dashboard.enabled=true",
		"--set", `cluster.enabled=true,cluster.replicas=2,cluster.s3.existingSecret=s3,config.cluster\.lease=1m`,
		"--set", fmt.Sprintf("cluster.etcd.endpoints={%s},cluster.s3.endpoint=%s,cluster.s3.bucket=%s", etcd.Endpoints()[0], store.URL(), store.Bucket))
	r.applySecret("s3", map[string][]byte{"credentials": readFile(t, store.CredentialsFile)})
	first, second := r.startReplica("0"), r.startReplica("1")
	kaasd := func(args ...string) string { return harness.Run(t, harness.Command(c.binaries["kaasd"], args...)) }
	kaasd("topic", "create", "orders", "--partitions", "2", "--bootstrap-server", first.addresses["client"])
	kaasd("perf", "produce", "--topic", "orders", "--bytes", "1MiB", "--bootstrap-server", second.addresses["client"])
	harness.Eventually(t, func() error {
		out := second.exec("cluster", "status")
		if !regexp.MustCompile(`\n0 +live,controller +1 .*\n1 +live +1 `).MatchString(out) {
			return fmt.Errorf("want brokers 0 and 1 with a partition each, got:\n%s", out)
		}
		return nil
	})
	must(t, c.get(r.path("policy/v1", "poddisruptionbudgets/kaasd"), nil))
	if r.configMap("kaasd-dashboard")["kaasd-cluster.json"] != string(readFile(t, deployDir+"/grafana/kaasd-cluster.json")) {
		t.Error("the dashboard differs from deploy/grafana/kaasd-cluster.json")
	}
}

// testClusterValues only renders the chart. A broker with a role would contact AWS.
func (c *cluster) testClusterValues(t *testing.T) {
	const values = "cluster.enabled=true,cluster.etcd.endpoints={https://a.example,https://b.example},cluster.etcd.caSecret=ca,cluster.etcd.clientSecret=client," +
		"cluster.etcd.user=kaasd,cluster.etcd.passwordSecret=etcd,cluster.s3.addressing=virtual,cluster.s3.encryption=aws:kms,cluster.s3.kmsKeyId=alias/records," +
		"cluster.s3.endpoint=https://s3.example,cluster.s3.bucket=records,cluster.s3.serviceAccountName=aws,listeners.client.advertised=kafka.example:3000$(POD_INDEX)"
	out := harness.Run(t, c.helm(t, "template", chart, "--set", values))
	for _, want := range []string{
		"replicas: 3", "{name: data, emptyDir: {}}", `serviceAccountName: "aws"`, "--cluster-s3-auth=role",
		"--cluster-etcd-endpoints=https://a.example,https://b.example", "CLIENT://kafka.example:3000$(POD_INDEX)",
		"--cluster-etcd-key-file=/etc/kaasd/etcd-client/tls.key", "mountPath: /etc/kaasd/etcd-client", "mountPath: /etc/kaasd/etcd-ca",
		"--cluster-etcd-user=kaasd", "--cluster-etcd-password-file=/etc/kaasd/etcd-password/password", "mountPath: /etc/kaasd/etcd-password",
		"--cluster-s3-addressing=virtual", "--cluster-s3-encryption=aws:kms", "--cluster-s3-kms-key-id=alias/records",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the manifests lack %s", want)
		}
	}
	for value, want := range map[string]string{
		"cluster.enabled=false":                  "require cluster.enabled",
		"cluster.etcd.user=":                     "both or neither",
		"cluster.s3.bucket=":                     "cluster.enabled requires",
		"cluster.s3.existingSecret=s3":           "exactly one of",
		"listeners.client.port=9095":             "reserved",
		"listeners.client.advertised=kafka:9092": "its own address",
	} {
		if out, err := c.helm(t, "template", chart, "--set", values, "--set", value).CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
			t.Errorf("--set %s: got %v, want an error with %q:\n%s", value, err, want, out)
		}
	}
}
