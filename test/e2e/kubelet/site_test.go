//go:build e2e && linux

package kubelet

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"kaasd/test/harness"
	"kaasd/test/harness/kubelet"
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
)

const (
	chartGuide  = "docs/kubernetes.md"
	backupGuide = "docs/backup.md"

	chartScripts = "deploy/helm/kaasd/scripts/"

	registry = "registry.example/private"
	helmArgs = " kaasd deploy/helm/kaasd -n kafka "
)

// commonValues suit a node with a taint and a private registry, and give the team "shop" a tenant.
const commonValues = `
image: {repository: ` + registry + `/kaasd, tag: test}
sync: {image: {repository: ` + registry + `/kaasd-sync, tag: test}}
imagePullSecrets: [{name: registry}]
tolerations: [{key: kafka, operator: Exists}]
networkPolicy: {enabled: true}
tenants: [{name: shop, namespace: true}]
config:
  authorizer.class.name: acl
  super.users: User:admin
`

// site is a node with a bucket, and an operator's working directory with a copy of the chart.
type site struct {
	*kubelet.Node
	t      *testing.T
	root   string // the repository
	store  *harness.MinIO
	bucket string // the store's URL for pods

	outside outsideListener // set by useCluster
}

// enter returns nil unless the caller is the copy of the test in the sandbox.
func enter(t *testing.T) *site {
	soak.Only(t)
	if !sandbox.Inside() {
		bin := t.TempDir()
		if output, err := exec.Command("go", "build", "-ldflags=-s", "-o", bin, "kaasd/cmd/kaasd-sync").CombinedOutput(); err != nil {
			t.Fatalf("build kaasd-sync: %v\n%s", err, output)
		}
		harness.Must(t, os.Symlink(harness.Binary(t), bin+"/kaasd"))
		t.Setenv("PATH", bin+":"+harness.Cache("restic/bin")+":"+os.Getenv("PATH"))
	}
	if !sandbox.Enter(t) {
		return nil
	}
	s := &site{Node: kubelet.Start(t), t: t, root: harness.Root(), store: harness.RunMinIO(t)}
	s.bucket = "http://" + forward(t, s.store.Address)
	s.Publish(registry+"/kaasd:test", kubelet.KaasdImage(s.Run("command -v kaasd")))
	s.Publish(registry+"/kaasd-sync:test", kubelet.SyncImage(s.Run("command -v kaasd-sync")))
	s.Publish("gcr.io/etcd-development/etcd:v3.7.5", kubelet.EtcdImage())
	s.Publish(registry+"/kaasd-backup:latest", kubelet.Image{Programs: []string{"sh", "rm", "mkdir", "cmp", "flock", "restic", "kaasd"}})

	// The images are stand-ins, so docker does nothing.
	standIns := t.TempDir()
	harness.Must(t, os.WriteFile(standIns+"/docker", []byte("#!/bin/sh\n"), 0o700))
	t.Setenv("PATH", standIns+":"+os.Getenv("PATH"))
	t.Setenv("REGISTRY", registry)
	t.Setenv("KAASD_CACHE", harness.Cache()) // the default depends on the working directory
	t.Chdir(t.TempDir())
	s.Run("mkdir deploy && cp -RL " + s.root + "/deploy/helm deploy && kubectl taint node " + kubelet.Name + " kafka:NoSchedule")
	s.createNamespace()
	return s
}

// step runs a subtest, and ends the test if that fails. Each step leaves a working release, so -run may select any.
func (s *site) step(name string, run func()) {
	parent, node := s.t, s.Node
	passed := parent.Run(name, func(t *testing.T) {
		s.t, s.Node = t, node.For(t)
		run()
	})
	s.t, s.Node = parent, node
	if !passed {
		parent.FailNow()
	}
}

// forward makes a loopback server reachable for pods, and returns its address for them.
func forward(t *testing.T, target string) string {
	listener, err := net.Listen("tcp", kubelet.Address+":0")
	harness.Must(t, err)
	t.Cleanup(func() { listener.Close() })
	relay := func(to, from net.Conn) {
		defer to.Close()
		_, _ = io.Copy(to, from) // the peer sees a failure as a closed connection
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", target)
			if err != nil {
				client.Close()
				continue
			}
			go relay(server, client)
			go relay(client, server)
		}
	}()
	return listener.Addr().String()
}

func (s *site) createNamespace() {
	s.Run(fmt.Sprintf(`kubectl create namespace kafka
		kubectl label namespace kafka pod-security.kubernetes.io/enforce=restricted
		kubectl -n kafka create secret docker-registry registry --docker-server registry.example --docker-username %s --docker-password %s
		kubectl -n kafka create secret generic s3 --from-file credentials=%s`,
		kubelet.RegistryUser, kubelet.RegistryPassword, s.store.CredentialsFile))
}

// block returns the only code block of a page that contains text.
func (s *site) block(page, text string) string {
	s.t.Helper()
	var found []string
	for _, match := range regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllStringSubmatch(s.read(filepath.Join(s.root, page)), -1) {
		if strings.Contains(match[0], text) {
			found = append(found, match[1])
		}
	}
	if len(found) != 1 {
		s.t.Fatalf("%s has %d blocks with %q, want one", page, len(found), text)
	}
	return found[0]
}

// pasted starts a script that runs as in a reader's terminal, which goes on after an error.
const pasted = "set +e\n"

// follow runs the commands of a guide.
func (s *site) follow(page, text string) string {
	s.t.Helper()
	s.t.Logf("%s: %s", page, text)
	return s.Run(pasted + s.block(page, text))
}

// procedure runs a script of the chart.
func (s *site) procedure(command string) string {
	s.t.Helper()
	s.t.Log(command)
	return s.Run(chartScripts + command)
}

// clusterValues returns the guide's values, with the test's bucket.
func (s *site) clusterValues() string {
	return strings.NewReplacer("https://s3.eu-west-1.amazonaws.com", s.bucket, "kaasd-records", s.store.Bucket).
		Replace(s.block(chartGuide, "etcd: {bundled: true}"))
}

// writeValues writes values.yaml from commonValues and further documents. A later value replaces an earlier one.
func (s *site) writeValues(documents ...string) {
	merged := map[string]any{}
	for _, document := range append([]string{commonValues}, documents...) {
		var values map[string]any
		harness.Must(s.t, yaml.Unmarshal([]byte(document), &values))
		merge(merged, values)
	}
	text, err := yaml.Marshal(merged)
	harness.Must(s.t, err)
	s.write("values.yaml", string(text))
}

// merge copies values into a tree of maps. As in Helm, null removes a key.
func merge(into, from map[string]any) {
	for key, value := range from {
		old, wasMap := into[key].(map[string]any)
		inner, isMap := value.(map[string]any)
		switch {
		case value == nil:
			delete(into, key)
		case wasMap && isMap:
			merge(old, inner)
		default:
			into[key] = value
		}
	}
}

func (s *site) awaitBrokers() {
	s.t.Helper()
	s.Run("kubectl -n kafka rollout status statefulset/kaasd --timeout 10m")
}

// addUser declares the tenant's admin.
func (s *site) addUser() {
	s.Run(`kubectl -n kafka apply -f - <<END
apiVersion: kaasd.io/v1alpha1
kind: KafkaUser
metadata: {name: shop}
spec: {authentication: {type: scram-sha-512}}
END
kubectl -n kafka wait --for condition=Ready kafkauser/shop --timeout 5m`)
}

// saveClientFile writes shop.properties, and waits until it works.
func (s *site) saveClientFile() {
	s.Run(`umask 077; kubectl -n kafka get secret shop -o 'jsonpath={.data.client\.properties}' | base64 -d >shop.properties`)
	s.Await(asShop("topic list"))
}

func asShop(command string) string { return "kaasd " + command + " --command-config shop.properties" }

func (s *site) read(path string) string {
	s.t.Helper()
	content, err := os.ReadFile(path)
	harness.Must(s.t, err)
	return string(content)
}

func (s *site) write(path, content string) {
	s.t.Helper()
	harness.Must(s.t, os.WriteFile(path, []byte(content), 0o600))
}

// edit replaces text in a file, which must have it.
func (s *site) edit(path, text, replacement string) {
	s.t.Helper()
	content := s.read(path)
	s.expect(content, text)
	s.write(path, strings.Replace(content, text, replacement, 1))
}

func (s *site) expect(output, part string) {
	s.t.Helper()
	if !strings.Contains(output, part) {
		s.t.Fatalf("got %s\nwant it to contain %q", output, part)
	}
}

// expectFailure runs a script that must fail, and print each part.
func (s *site) expectFailure(script string, parts ...string) {
	s.t.Helper()
	output, err := s.Try(pasted + script)
	if err == nil {
		s.t.Fatalf("%s: got success, want a failure:\n%s", script, output)
	}
	for _, part := range parts {
		s.expect(output, part)
	}
}

// scrape starts a command that gets a URL with the chart's generated login.
const scrape = `curl -s -u "kaasd:$(kubectl -n kafka get secret kaasd-http -o 'jsonpath={.data.http-password}' | base64 -d)" `
