//go:build e2e

package kubernetes

import (
	"strings"
	"testing"

	"kaasd/test/harness"
)

func (c *cluster) testHTTPLogin(t *testing.T) {
	c.installCRD(t, "monitoring.coreos.com", "v1", "ServiceMonitor")
	r := c.install(t, "http", "--set", "sync.enabled=false,serviceMonitor.enabled=true,serviceMonitor.endpoint.interval=10s")
	broker := r.startBroker()
	if broker.passes(probe{HTTPGet: struct{ Path, Port string }{"/metrics", "http"}}) {
		t.Error("/metrics needs no password")
	}
	broker.exec("quota", "top", "--once")

	// The ServiceMonitor's login works, also after an upgrade.
	harness.Run(t, c.helm(t, "upgrade", "kaasd", chart, "--namespace", r.namespace, "--reuse-values", "--set", "image.tag=next"))
	type reference struct{ Name, Key string }
	var monitor struct {
		Spec struct {
			Endpoints [1]struct {
				BasicAuth struct{ Username, Password reference }
			}
		}
	}
	must(t, c.get(r.path("monitoring.coreos.com/v1", "servicemonitors/kaasd"), &monitor))
	read := func(ref reference) string { return string(r.secret(ref.Name).Data[ref.Key]) }
	login := monitor.Spec.Endpoints[0].BasicAuth
	address := read(login.Username) + ":" + read(login.Password) + "@" + broker.addresses["http"]
	if got := harness.Metrics(t, address)["kaasd_ready"]; got != 1 {
		t.Errorf("got kaasd_ready %v, want 1", got)
	}

	for _, own := range []string{
		"http.existingSecret=web",
		`config.http\.config\.file=/web.yml`,
		"env[0].name=KAASD_HTTP_CONFIG_FILE,env[0].value=/web.yml",
	} {
		out := harness.Run(t, c.helm(t, "template", "kaasd", chart, "--set", "serviceMonitor.enabled=true,"+own))
		if strings.Contains(out, "kaasd-http") {
			t.Errorf("--set %s: the chart generates a login too", own)
		}
	}
}
