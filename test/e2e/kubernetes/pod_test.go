//go:build e2e

package kubernetes

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kaasd/test/harness"
)

type podSpec struct {
	ServiceAccountName string
	Containers         [1]struct {
		Name string
		Args []string
		Env  []struct {
			Name, Value string
			ValueFrom   struct{ FieldRef struct{ FieldPath string } }
		}
		Ports []struct {
			Name          string
			ContainerPort int
		}
		VolumeMounts                  []struct{ Name, MountPath, SubPath string }
		LivenessProbe, ReadinessProbe probe
	}
	Volumes []volume
}

type probe struct{ HTTPGet, TCPSocket struct{ Path, Port string } }

type volume struct {
	Name      string
	Secret    *struct{ SecretName string }
	ConfigMap *struct{ Name string }
}

// pod runs a workload's container as a process on loopback.
type pod struct {
	*harness.Process
	r         *release
	spec      podSpec
	root      string // contains the mount points
	env       []string
	variables []string          // of the running container
	addresses map[string]string // by port name
}

// admit reads a workload's pod template, checks that the API server admits it, and returns its spec.
func (r *release) admit(apiVersion, workload string) []byte {
	var w struct {
		Spec struct {
			Template             struct{ Spec map[string]any }
			VolumeClaimTemplates []struct{ Metadata struct{ Name string } }
		}
	}
	must(r.t, r.get(r.path(apiVersion, workload), &w))
	template := w.Spec.Template.Spec
	for _, claim := range w.Spec.VolumeClaimTemplates {
		template["volumes"] = append(template["volumes"].([]any), map[string]any{"name": claim.Metadata.Name})
	}
	spec, err := json.Marshal(template)
	must(r.t, err)
	must(r.t, r.request(http.MethodPost, r.path("v1", "pods?dryRun=All"), "metadata: {name: pod}\nspec: "+string(spec), nil))
	return spec
}

func (r *release) newPod(workload string) *pod {
	spec := r.admit("apps/v1", workload)
	p := &pod{r: r, root: r.t.TempDir(), addresses: map[string]string{}}
	must(r.t, json.Unmarshal(spec, &p.spec))
	if account := p.spec.ServiceAccountName; account != "" {
		var request struct{ Status struct{ Token string } }
		must(r.t, r.request(http.MethodPost, r.path("v1", "serviceaccounts/"+account+"/token"), "spec: {}", &request))
		p.env = []string{"KUBECONFIG=" + r.kubeconfig(r.t, request.Status.Token)}
	}
	return p
}

// launch starts the container with its paths below root, and with a loopback address for
// each port and for the Service's name.
func (p *pod) launch() {
	p.projectVolumes()
	container := p.spec.Containers[0]
	replacements := []string{"=/", "=" + p.root + "/", "kaasd." + p.r.namespace + ".svc", ""}
	for _, port := range container.Ports {
		p.addresses[port.Name] = harness.FreeAddress()
		replacements = append(replacements, fmt.Sprint(":", port.ContainerPort), p.addresses[port.Name])
	}
	cmd := exec.Command(p.r.binaries[container.Name])
	cmd.Env = p.env
	for _, variable := range container.Env {
		if variable.Value != "" {
			cmd.Env = append(cmd.Env, strings.Replace(variable.Name+"="+variable.Value, "=/etc/kaasd/", "="+p.root+"/etc/kaasd/", 1))
		}
	}
	for _, arg := range container.Args {
		if !strings.HasPrefix(arg, "--client-address=") { // kaasd-sync only writes it into client files
			arg = strings.NewReplacer(replacements...).Replace(arg)
		}
		cmd.Args = append(cmd.Args, arg)
	}
	p.variables = cmd.Env
	var err error
	p.Process, err = harness.Start(cmd)
	must(p.r.t, err)
	p.r.t.Cleanup(p.Process.Kill)
}

// start launches the container, waits for a log message and runs both probes.
func (p *pod) start(message string) {
	p.launch()
	must(p.r.t, p.WaitForOutput(message))
	if container := p.spec.Containers[0]; !p.passes(container.LivenessProbe) || !p.passes(container.ReadinessProbe) {
		p.r.t.Fatalf("%s fails a probe:\n%s", container.Name, p.Output())
	}
}

func (p *pod) passes(probe probe) bool {
	resp, err := http.Get("http://" + p.addresses[probe.HTTPGet.Port] + probe.HTTPGet.Path)
	must(p.r.t, err)
	resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

func (p *pod) metric(series string) float64 {
	address := p.addresses["http"]
	if password, err := os.ReadFile(p.root + "/etc/kaasd/http/http-password"); err == nil {
		address = "kaasd:" + string(password) + "@" + address
	}
	return harness.Metrics(p.r.t, address)[series]
}

// exec runs a kaasd command as kubectl exec does.
func (p *pod) exec(args ...string) string {
	p.r.t.Helper()
	cmd := harness.Command(p.r.binaries["kaasd"], args...)
	cmd.Env = slices.Concat(cmd.Env, p.variables, []string{"KAASD_HTTP_LISTEN=" + p.addresses["http"]})
	return harness.Run(p.r.t, cmd)
}

// projectVolumes brings the mounted Secrets and ConfigMaps up to date.
func (p *pod) projectVolumes() {
	dirs := map[string]string{}
	for _, mount := range p.spec.Containers[0].VolumeMounts {
		if mount.SubPath != "" {
			p.r.t.Errorf("volume %s has a subPath, which a kubelet never updates", mount.Name)
		}
		dirs[mount.Name] = p.root + mount.MountPath
		must(p.r.t, os.MkdirAll(dirs[mount.Name], 0o755))
	}
	for _, v := range p.spec.Volumes {
		switch {
		case v.Secret != nil:
			project(p.r.t, dirs[v.Name], p.r.secret(v.Secret.SecretName).Data)
		case v.ConfigMap != nil:
			project(p.r.t, dirs[v.Name], p.r.configMap(v.ConfigMap.Name))
		}
	}
}

// project updates a volume as a kubelet does. Each file is a link into ..data, which is a
// link that is switched to a new directory by a rename.
func project[T string | []byte](t testing.TB, dir string, files map[string]T) {
	previous, _ := os.Readlink(dir + "/..data")
	next, err := os.MkdirTemp(dir, "..version")
	must(t, err)
	for name, content := range files {
		must(t, os.WriteFile(filepath.Join(next, name), []byte(content), 0o440))
		if previous == "" {
			must(t, os.Symlink("..data/"+name, filepath.Join(dir, name)))
		}
	}
	must(t, os.Symlink(filepath.Base(next), dir+"/..data_tmp"))
	must(t, os.Rename(dir+"/..data_tmp", dir+"/..data"))
	if previous != "" {
		must(t, os.RemoveAll(filepath.Join(dir, previous)))
	}
}

// deliverCredentials projects the volumes and waits until the broker has noticed.
func (p *pod) deliverCredentials() {
	p.projectVolumes()
	must(p.r.t, p.WaitForOutput(`"sha256":"`+p.r.credentials().SHA256[:6]))
}
