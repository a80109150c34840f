//go:build e2e

package kubernetes

import (
	"cmp"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// testRestore adds TLS to a release, and moves its records and logins to another namespace.
func (c *cluster) testRestore(t *testing.T) {
	soak.Only(t)
	dir := t.TempDir()
	must(t, os.Symlink(c.binaries["kaasd"], dir+"/kaasd"))
	shell := func(script string) *exec.Cmd {
		cmd := harness.Command("sh", "-euc", script)
		cmd.Dir = dir
		cmd.Env = append(cmd.Env, "PATH="+dir+":"+harness.Cache("restic/bin")+":"+os.Getenv("PATH"),
			"RESTIC_REPOSITORY="+dir+"/repository", "RESTIC_CACHE_DIR="+dir+"/cache", "RESTIC_PASSWORD=test")
		return cmd
	}
	run := func(script string) string { return harness.Run(t, shell(script)) }
	overTLS := func(p *pod) string {
		run("rm -f alice.properties; kaasd profile convert old.properties --client-ca " + c.certFile +
			" --client-address " + p.addresses["external"])
		return " --command-config alice.properties"
	}
	certificate := map[string][]byte{"tls.crt": readFile(t, c.certFile), "tls.key": readFile(t, c.keyFile)}
	values := func(namespace string) string {
		host := "kaasd." + namespace + ".svc" // launch replaces it
		return valuesFile(t, strings.ReplaceAll(guideBlock(t, "Outside clients"), "kafka.example", host))
	}

	old := c.install(t, "lost")
	old.startSync()
	old.applyUser("alice", scramAuth)
	old.awaitCondition("alice", "Ready=True")
	must(t, os.WriteFile(dir+"/old.properties", old.secret("alice").Data["client.properties"], 0o600))
	old.applySecret("kaasd-tls", certificate)
	harness.Run(t, c.helm(t, "upgrade", "kaasd", chart, "--namespace", "lost", "--values", values("lost")))
	broker := old.startBroker()
	login := overTLS(broker)
	run("restic init; kaasd topic create orders" + login)
	backup := broker.applyJob("backup.yaml", old.path("batch/v1", "cronjobs"))
	for _, record := range []string{"first", "second"} {
		run("echo " + record + " | kaasd topic produce orders" + login + "\n" + backup)
	}
	var secrets json.RawMessage
	must(t, c.get(old.path("v1", "secrets?labelSelector=app.kubernetes.io/managed-by=kaasd-sync"), &secrets))
	must(t, os.WriteFile(dir+"/secrets.json", secrets, 0o600))
	run("kubectl() { cat secrets.json; }\n" + harness.RepositoryFile(t, "deploy/helm/backup/save-logins.sh"))
	broker.Kill()

	r := c.install(t, "restored", "--values", values("restored"))
	r.applySecret("kaasd-tls", certificate)
	var logins struct{ Items []json.RawMessage }
	must(t, json.Unmarshal(readFile(t, dir+"/logins.json"), &logins))
	for _, item := range logins.Items {
		must(t, c.request(http.MethodPost, r.path("v1", "secrets"), string(item), nil))
	}
	r.startSync()
	r.applyUser("alice", scramAuth)
	r.awaitCondition("alice", "Ready=True")
	broker = r.newPod("statefulsets/kaasd")
	broker.projectVolumes()
	restore := broker.applyJob("restore.yaml", r.path("v1", "persistentvolumeclaims"), r.path("batch/v1", "jobs"))
	run(restore)
	if output, err := shell(restore).CombinedOutput(); err == nil || !strings.Contains(string(output), "exists") {
		t.Errorf("a restore over data: got %s and error %v, want a failure", output, err)
	}
	broker.env = append(broker.env, "KAASD_LOG_DISK_RESERVE=0")
	broker.start("kaasd ready")
	if got := run("kaasd topic consume orders 2>/dev/null" + overTLS(broker)); got != "first\nsecond\n" {
		t.Errorf("got the records %q, want first and second", got)
	}
}

// applyJob posts each document of a file to its path, and checks that the API server admits the pod of the last.
// It returns that pod's script, with its paths in the volumes of p.
func (p *pod) applyJob(file string, paths ...string) (script string) {
	r := p.r
	type jobSpec struct {
		Template    struct{ Spec json.RawMessage }
		JobTemplate struct{ Spec *jobSpec }
	}
	var job struct{ Spec *jobSpec }
	text := string(readFile(r.t, filepath.Join(deployDir, "helm/backup", file)))
	for i, document := range strings.Split(text, "\n---\n") {
		must(r.t, r.request(http.MethodPost, paths[i], document, &job))
	}
	template := cmp.Or(job.Spec.JobTemplate.Spec, job.Spec).Template.Spec
	body := "metadata: {name: pod}\nspec: " + string(template)
	must(r.t, r.request(http.MethodPost, r.path("v1", "pods?dryRun=All"), body, nil))
	var spec podSpec
	must(r.t, json.Unmarshal(template, &spec))
	for _, variable := range spec.Containers[0].Env {
		script += "export " + variable.Name + "='" + p.root + variable.Value + "'\n"
	}
	return script + spec.Containers[0].Args[0]
}
