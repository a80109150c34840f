//go:build e2e

package kubernetes

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/test/harness"
)

const servicesValues = `
cluster:
  enabled: true
  replicas: 2
  etcd: {endpoints: ["https://etcd.example"]}
  s3: {endpoint: "https://s3.example", bucket: records}
config: {cluster.cache.bytes: 2GiB}
listeners:
  client: {port: 9092, protocol: PLAINTEXT}
  lb: {port: 9094, protocol: SASL_PLAINTEXT, advertised: "k$(POD_INDEX).example:443", service: {type: LoadBalancer, annotations: {host: "k$(POD_INDEX)"}}}
  node: {port: 9096, protocol: SASL_PLAINTEXT, advertised: "node.example:3001$(POD_INDEX)", service: {type: NodePort}}
affinity:
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {}}]
topologySpreadConstraints: [{maxSkew: 2, topologyKey: zone, whenUnsatisfiable: DoNotSchedule}]
priorityClassName: high
serviceAccount: {annotations: {role: records}}
image: {digest: "sha256:0123456789abcdef0123456789abcdef"}
sync: {nodeSelector: {pool: tools}}
`

// testServices starts no pod. A broker with a role would contact AWS.
func (c *cluster) testServices(t *testing.T) {
	values := valuesFile(t, servicesValues)
	r := c.install(t, "services", "--values", values)
	for _, object := range []struct{ api, name, has, lacks string }{
		{"v1", "services/kaasd", `"type":"ClusterIP" "port":9092`, `"port":9094`},
		{"v1", "services/kaasd-lb", `"type":"LoadBalancer" "port":9094`, `"port":9092`},
		{"v1", "services/kaasd-lb-1", `"port":443 "targetPort":9094 pod-name":"kaasd-1" "host":"k1"`, `"port":9092`},
		{"v1", "services/kaasd-node-1", `"nodePort":30011`, `"port":9092`},
		{"v1", "serviceaccounts/kaasd", `"role":"records"`, "sync"},
		{"apps/v1", "statefulsets/kaasd", `"ephemeral-storage":"2Gi" "maxSkew":2 "priorityClassName":"high" latest@sha256: ` +
			`"serviceAccountName":"kaasd" podAntiAffinity`, `"pool":"tools"`},
		{"apps/v1", "deployments/kaasd-sync", `"pool":"tools"`, "podAntiAffinity"},
	} {
		var text json.RawMessage
		must(t, c.get(r.path(object.api, object.name), &text))
		for want := range strings.FieldsSeq(object.has) {
			if !strings.Contains(string(text), want) {
				t.Errorf("%s lacks %s", object.name, want)
			}
		}
		if strings.Contains(string(text), object.lacks) {
			t.Errorf("%s has %s", object.name, object.lacks)
		}
	}
	for value, want := range map[string]string{
		"service.type=LoadBalancer":                  "one for each broker",
		"listeners.client.service.type=LoadBalancer": "requires listeners.client.advertised",
		"cluster.replicas=11":                        "above 65535",
	} {
		if out, err := c.helm(t, "template", chart, "--values", values, "--set", value).CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
			t.Errorf("--set %s: got %v, want an error with %q:\n%s", value, err, want, out)
		}
	}
}

// testFixedAddresses switches a release to a Service for each broker, and then stops the brokers.
func (c *cluster) testFixedAddresses(t *testing.T) {
	values := valuesFile(t, strings.Replace(servicesValues, ":3001", ":3002", 1)) // testServices holds those node ports
	r := c.install(t, "fixed", "--values", values)
	helm := func(args ...string) string {
		return harness.Run(t, c.helm(t, append(args, "--namespace", r.namespace)...))
	}
	const advice = "upgrade with cluster.fixedAddresses=true"
	if notes := helm("get", "notes", "kaasd"); !strings.Contains(notes, advice) {
		t.Errorf("the notes lack %q:\n%s", advice, notes)
	}
	if notes := helm("upgrade", "kaasd", chart, "--reuse-values", "--set", "cluster.fixedAddresses=true"); strings.Contains(notes, advice) {
		t.Errorf("the notes still advise the switch:\n%s", notes)
	}
	for _, index := range []string{"0", "1"} {
		var service struct {
			Spec struct {
				ClusterIP                string
				PublishNotReadyAddresses bool
				Selector                 map[string]string
				Ports                    []struct{ Port, TargetPort int }
			}
		}
		must(t, c.get(r.path("v1", "services/kaasd-"+index), &service))
		spec := service.Spec
		onlyClientPort := len(spec.Ports) == 1 && spec.Ports[0].Port == 9092 && spec.Ports[0].TargetPort == 9092
		onlyThisPod := spec.Selector["statefulset.kubernetes.io/pod-name"] == "kaasd-"+index
		if spec.ClusterIP == "None" || !spec.PublishNotReadyAddresses || !onlyClientPort || !onlyThisPod {
			t.Errorf("kaasd-%s: got %+v, want an address for that pod's port 9092, even if it is not ready", index, spec)
		}
	}
	must(t, c.get(r.path("v1", "services/kaasd"), nil))
	running := helm("get", "manifest", "kaasd")
	if want := "=CLIENT://kaasd-$(POD_INDEX).fixed.svc:9092,LB://k$(POD_INDEX).example:443,"; !strings.Contains(running, want) {
		t.Errorf("the brokers do not advertise %s", want)
	}

	helm("upgrade", "kaasd", chart, "--reuse-values", "--set", "cluster.stopped=true")
	want := strings.Replace(running, "replicas: 2", "replicas: 0", 1)
	if diff := cmp.Diff(want, helm("get", "manifest", "kaasd")); diff != "" {
		t.Errorf("stopped brokers (-want +got):\n%s", diff)
	}
}

func (c *cluster) testJoinDelay(t *testing.T) {
	const (
		advice = "Set cluster.join.delay"
		delay  = `config.cluster\.join\.delay=1m5s`
		probes = "readinessProbe.tcpSocket.port=http,livenessProbe.tcpSocket.port=http,livenessProbe.initialDelaySeconds=5"
	)
	values := valuesFile(t, servicesValues)
	for set, counts := range map[string]map[string]int{
		"listeners.lb.service.type=ClusterIP": {advice: 0},
		probes:                                {advice: 1, "initialDelaySeconds": 1, "initialDelaySeconds: 5\n": 1},
		delay:                                 {advice: 0, "initialDelaySeconds": 0, "cluster.join.delay: 1m5s": 1},
		probes + "," + delay:                  {"initialDelaySeconds: 65\n": 1, "initialDelaySeconds: 70\n": 1},
	} {
		out := harness.Run(t, c.helm(t, "install", "delayed", chart, "--dry-run=client", "--values", values, "--set", set))
		for text, want := range counts {
			if got := strings.Count(out, text); got != want {
				t.Errorf("--set %s: got %q %d times, want %d", set, text, got, want)
			}
		}
	}
}
