//go:build e2e

package kubernetes

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"kaasd/test/harness"
)

// bundledValues give the members' pods each field that values can change.
const bundledValues = `
cluster:
  enabled: true
  etcd:
    bundled: true
    caSecret: ca
    memberSecret: member
    clientSecret: client
    resources: {requests: {cpu: 1}}
  s3: {endpoint: "https://s3.example", bucket: records, existingSecret: s3}
sync: {enabled: false}
imagePullSecrets: [{name: registry}]
nodeSelector: {pool: kafka}
tolerations: [{key: kafka, operator: Exists}]
priorityClassName: high
podLabels: {team: platform}
podAnnotations: {note: first}
`

// testExistingReleases checks that an upgrade from the chart of 0.7.0 changes no resource, and so restarts no pod.
func (c *cluster) testExistingReleases(t *testing.T) {
	// The alert rules, the dashboards and the version may differ.
	released := harness.ReleasedChart(t)
	must(t, os.RemoveAll(released+"/files"))
	harness.Run(t, exec.Command("cp", "-RL", chart+"/files", chart+"/Chart.yaml", released))
	// With --reuse-values, today's templates get the earlier defaults.
	reused := t.TempDir() + "/kaasd"
	harness.Run(t, exec.Command("cp", "-RL", chart, reused))
	harness.Run(t, exec.Command("cp", released+"/values.yaml", reused))

	checksum := regexp.MustCompile(`(?m)^  annotations:\n    checksum/pod: .*\n`)
	bundled := "--values=" + valuesFile(t, bundledValues)
	for name, flags := range map[string][]string{
		"single node":       {"--values=testdata/full.yaml"},
		"outside listeners": {"--values=" + valuesFile(t, servicesValues)},
		"bundled etcd":      {bundled},
		"recovery":          {bundled, "--set=cluster.replicas=0,cluster.job.command=recover"},
	} {
		render := func(chart string) string {
			out, err := c.helm(t, append([]string{"template", "kaasd", chart}, flags...)...).Output()
			must(t, err)
			return string(out)
		}
		want := parseResources(t, withOwnTargets(render(released), "default"))
		for _, current := range []string{chart, reused} {
			got := parseResources(t, checksum.ReplaceAllString(render(current), ""))
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s, from %s (-0.7.0 +now):\n%s", name, current, diff)
			}
		}
	}
}

// withOwnTargets narrows KaasdDown to the targets of one release, as the chart does with a ServiceMonitor.
func withOwnTargets(rules, namespace string) string {
	own := fmt.Sprintf(`absent(up{job="kaasd", namespace=%q, service="kaasd-headless"})`, namespace)
	return strings.Replace(rules, `absent(up{job="kaasd"})`, own, 1)
}

// parseResources returns what the API server gets from a manifest, which excludes its comments.
func parseResources(t *testing.T, manifest string) (resources []any) {
	t.Helper()
	decoder := yaml.NewDecoder(strings.NewReader(manifest))
	for {
		var resource any
		err := decoder.Decode(&resource)
		if errors.Is(err, io.EOF) && len(resources) > 0 {
			return resources
		}
		must(t, err)
		resources = append(resources, resource)
	}
}

// testEtcdRestart plays the StatefulSet's controller. test/e2e/kubelet has real members.
func (c *cluster) testEtcdRestart(t *testing.T) {
	values := "--values=" + valuesFile(t, bundledValues)
	r := c.install(t, "restart", values, "--no-hooks")
	upgrade := func(chart string, flags ...string) *exec.Cmd {
		return c.helm(t, append([]string{"upgrade", "kaasd", chart, "--namespace", r.namespace, values, "--no-hooks"}, flags...)...)
	}
	setReady := func(members int) {
		status := fmt.Sprintf("{apiVersion: apps/v1, kind: StatefulSet, status: {replicas: 3, readyReplicas: %d}}", members)
		must(t, c.request(http.MethodPatch, r.path("apps/v1", "statefulsets/kaasd-etcd/status"), status, nil))
	}
	passes := func(value string) {
		t.Helper()
		harness.Run(t, upgrade(chart, "--dry-run=server", "--set", value))
	}
	// refused returns the value that the error offers.
	refused := func(value string) string {
		t.Helper()
		out, err := upgrade(chart, "--set", value).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "only 2 of 3 are ready") {
			t.Fatalf("--set %s: got %v, want a refusal:\n%s", value, err, out)
		}
		return regexp.MustCompile(`cluster\.etcd\.forceRevision=\d+`).FindString(string(out))
	}
	const restart = "cluster.etcd.resources.requests.cpu=2"

	setReady(2)
	passes(restart) // the first install has not finished
	must(t, c.request(http.MethodPost, r.path("v1", "configmaps"), "metadata: {name: kaasd-etcd-formed}", nil))
	passes("cluster.replicas=4")
	passes(restart + ",cluster.stopped=true")
	passes(restart + ",cluster.replicas=0")
	force := refused(restart)
	harness.Run(t, upgrade(chart, "--set", restart+","+force))
	refused(force) // the value has expired
	setReady(3)
	passes("podAnnotations.note=second")

	// A release of 0.7.0 has no checksum.
	harness.Run(t, upgrade(harness.ReleasedChart(t)))
	setReady(2)
	passes("cluster.replicas=4")
	for _, value := range []string{
		restart, "cluster.etcd.image.tag=next", "cluster.etcd.memberSecret=other", "podAnnotations.note=second",
		"podLabels.team=other", "nodeSelector.pool=other", "priorityClassName=", "securityContext.runAsUser=1",
	} {
		refused(value)
	}
}
