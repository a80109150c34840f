package kubelet

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"kaasd/test/harness"
	"kaasd/test/harness/sandbox"
)

const (
	// Name is the name of the node.
	Name = "node"
	// Address is the node's address. Pods reach a server of the test there.
	Address = "10.244.0.1"

	podRange     = "10.244.0.0/24"
	serviceRange = "10.96.0.0/24"
	apiService   = "10.96.0.1"
	pauseImage   = "registry.example/pause:1"

	// scriptTimeout is above the waits in the guides' commands.
	scriptTimeout = 15 * time.Minute
)

// Node is a running cluster. It stops when the test ends.
type Node struct {
	t        *testing.T
	dir      string
	registry *registry
}

// Start starts the cluster, and points the environment at it. Call it only in a sandbox.
func Start(t *testing.T) *Node {
	if !sandbox.Inside() {
		t.Fatal("a kubelet needs a sandbox")
	}
	if _, err := os.Stat("/sys/fs/cgroup/memory"); err != nil {
		t.Skip("this machine allows no sandbox for a kubelet, which needs cgroups version 1")
	}
	// The sandbox removes the directory, once no mount or process uses it.
	dir, err := os.MkdirTemp("", "node")
	harness.Must(t, err)
	harness.Must(t, os.Chmod(dir, 0o755))
	n := &Node{t: t, dir: dir, registry: startRegistry(t)}
	n.setEnvironment()
	n.hideHostFiles()
	n.Run(`ip link add pods address 02:00:00:00:00:01 type bridge
		ip address add ` + Address + `/24 dev pods
		ip link set pods up
		ip route add ` + serviceRange + ` dev pods`)
	n.Publish(pauseImage, Image{
		Programs:   []string{"busybox"},
		User:       "65535",
		Entrypoint: []string{"busybox", "sleep", "1000d"},
	})
	n.startContainerd()
	n.startControlPlane()
	n.startKubelet()
	n.startServices()
	t.Cleanup(n.logFailure)
	n.createVolumes()
	n.Await("kubectl wait --for condition=Ready node/" + Name + " && kubectl get serviceaccount default")
	return n
}

// For returns the same node for a subtest, which then gets the failures of its scripts.
func (n *Node) For(t *testing.T) *Node { return &Node{t: t, dir: n.dir, registry: n.registry} }

// logFailure shows the pods, the latest warnings and the end of each container's log if the test has failed.
func (n *Node) logFailure() {
	if !n.t.Failed() {
		return
	}
	state, _ := n.Try(`kubectl get pods -A
		kubectl get events -A --field-selector type=Warning --sort-by lastTimestamp | tail -n 20
		tail -n 8 /var/log/pods/*/*/*.log | cut -c -500`)
	n.t.Log(state)
}

func (n *Node) setEnvironment() {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		upper := strings.ToUpper(name)
		if strings.HasPrefix(upper, "HELM_") || strings.HasPrefix(upper, "KUBE") || strings.HasSuffix(upper, "_PROXY") {
			n.t.Setenv(name, "")
			harness.Must(n.t, os.Unsetenv(name))
		}
	}
	// kube-proxy would load the kernel modules that it misses.
	n.write("bin/modprobe", "#!/bin/sh\nexit 1\n")
	path := []string{n.dir + "/bin", harness.Cache("kubernetes/bin"), harness.Cache("docker/usr/bin"), os.Getenv("PATH")}
	n.t.Setenv("PATH", strings.Join(path, ":"))
	n.t.Setenv("KUBECONFIG", n.dir+"/kubeconfig")
	for _, name := range []string{"KUBECACHEDIR", "HELM_CACHE_HOME", "HELM_CONFIG_HOME", "HELM_DATA_HOME"} {
		n.t.Setenv(name, filepath.Join(n.dir, name))
	}
}

// hideHostFiles covers, in the sandbox's mount namespace, the fixed paths that a node uses.
func (n *Node) hideHostFiles() {
	for _, dir := range []string{"/var/lib", "/var/log"} {
		harness.Must(n.t, syscall.Mount("tmpfs", dir, "tmpfs", 0, "mode=755"))
	}
	for path, content := range map[string]string{
		"/etc/resolv.conf": "nameserver " + Address + "\nsearch cluster.local\noptions ndots:5\n",
		"/dev/kmsg":        "",
		// A kubelet sets these unless they have the values that it wants. The kernel keeps its own.
		"/proc/sys/vm/overcommit_memory":      "1",
		"/proc/sys/vm/panic_on_oom":           "0",
		"/proc/sys/kernel/panic":              "10",
		"/proc/sys/kernel/panic_on_oops":      "1",
		"/proc/sys/kernel/keys/root_maxkeys":  "1000000",
		"/proc/sys/kernel/keys/root_maxbytes": "25000000",
	} {
		harness.Must(n.t, syscall.Mount(n.write("host"+path, content), path, "", syscall.MS_BIND, ""))
	}
}

func (n *Node) startContainerd() {
	n.write("cni/pods.conflist", fmt.Sprintf(`{"cniVersion": "0.4.0", "name": "pods", "plugins": [{
		"type": "bridge", "bridge": "pods",
		"ipam": {"type": "host-local", "subnet": %q, "routes": [{"dst": %q, "gw": %q}]}
	}]}`, podRange, serviceRange, Address))
	// The "opt" plugin would create /opt/containerd.
	config := n.write("containerd.toml", fmt.Sprintf(`version = 2
root = "%[1]s/containerd"
state = "/run/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = %[2]q
restrict_oom_score_adj = true
disable_apparmor = true
cni = {bin_dir = "/usr/lib/cni", conf_dir = "%[1]s/cni"}
registry = {config_path = "%[1]s/registries"}
`, n.dir, pauseImage))
	harness.Must(n.t, n.startDaemon("containerd", "--config", config).WaitForOutput("containerd successfully booted"))
}

func (n *Node) startKubelet() {
	config := n.write("kubelet.yaml", fmt.Sprintf(`
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: %[1]s
authentication: {x509: {clientCAFile: %[2]s/tls.crt}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
volumePluginDir: %[2]s/plugins
clusterDomain: cluster.local
clusterDNS: [%[1]s]
resolvConf: ""
protectKernelDefaults: true
makeIPTablesUtilChains: false
hairpinMode: none
oomScoreAdj: 0
failSwapOn: false
evictionHard: {memory.available: 100Mi}
imageGCHighThresholdPercent: 100
# The default delays a changed Secret by a minute.
syncFrequency: 10s
`, Address, n.dir))
	n.startDaemon("kubelet", "--config", config, "--kubeconfig", n.dir+"/kubeconfig",
		"--root-dir", n.dir+"/kubelet", "--cert-dir", n.dir+"/kubelet/pki", "--hostname-override", Name, "--node-ip", Address)
}

// startServices starts kube-proxy, without its kernel settings, and CoreDNS, which caches each answer for 30 s.
func (n *Node) startServices() {
	n.startDaemon("kube-proxy", "--kubeconfig", n.dir+"/kubeconfig", "--hostname-override", Name, "--oom-score-adj=0",
		"--iptables-localhost-nodeports=false", "--conntrack-max-per-core=0",
		"--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0")
	config := n.write("Corefile", fmt.Sprintf(`. {
	bind %s
	kubernetes cluster.local in-addr.arpa {
		kubeconfig %s/kubeconfig test
		ttl 30
	}
	cache 30
	template ANY ANY svc {
		rcode NXDOMAIN
	}
}
`, Address, n.dir))
	n.startDaemon(harness.Cache("coredns/bin/coredns"), "-conf", config)
}

// createVolumes stands in for a provisioner. A volume is used only once.
func (n *Node) createVolumes() {
	var manifests strings.Builder
	for class, count := range map[string]int{"standard": 24, "fast": 4} {
		fmt.Fprintf(&manifests, `---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: %s, annotations: {storageclass.kubernetes.io/is-default-class: "%t"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
`, class, class == "standard")
		for i := range count {
			name := fmt.Sprint(class, "-", i)
			path := filepath.Join(n.dir, "volumes", name)
			harness.Must(n.t, os.MkdirAll(path, 0o755))
			fmt.Fprintf(&manifests, `---
apiVersion: v1
kind: PersistentVolume
metadata: {name: %s}
spec:
  storageClassName: %s
  capacity: {storage: 100Gi}
  accessModes: [ReadWriteOnce]
  local: {path: %q}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}
`, name, class, path)
		}
	}
	n.Run("kubectl create -f " + n.write("volumes.yaml", manifests.String()))
}

// startDaemon runs a program until the test ends. Its output is also in a file, to read during a run.
func (n *Node) startDaemon(program string, args ...string) *harness.Process {
	n.t.Helper()
	name := filepath.Base(program)
	log, err := os.Create(filepath.Join(n.dir, name+".log"))
	harness.Must(n.t, err)
	cmd := harness.Command(program, args...)
	cmd.Env = append(cmd.Env, "GOGC=400")
	cmd.Stderr = log
	daemon, err := harness.Start(cmd)
	harness.Must(n.t, err)
	n.t.Cleanup(func() {
		if daemon.Exited() {
			n.t.Errorf("%s has exited:\n%s", name, daemon.Tail())
		}
		daemon.Kill()
		log.Close()
	})
	return daemon
}

// write creates a file below the node's directory, and returns its path.
func (n *Node) write(name, content string) string {
	path := filepath.Join(n.dir, name)
	harness.Must(n.t, os.MkdirAll(filepath.Dir(path), 0o755))
	harness.Must(n.t, os.WriteFile(path, []byte(content), 0o755))
	return path
}

// Try runs a shell script in the working directory until a command fails, and returns its output.
func (n *Node) Try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), scriptTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.Env = harness.Command("sh").Env
	cmd.WaitDelay = time.Second
	output, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", script, err, output)
	}
	return strings.TrimSpace(string(output)), err
}

// Run is Try for a script that must succeed.
func (n *Node) Run(script string) string {
	n.t.Helper()
	output, err := n.Try(script)
	harness.Must(n.t, err)
	return output
}

// Await repeats a script until it succeeds, and returns its output.
func (n *Node) Await(script string) string {
	n.t.Helper()
	for deadline := time.Now().Add(2 * harness.Timeout); time.Now().Before(deadline); time.Sleep(2 * time.Second) {
		if output, err := n.Try(script); err == nil {
			return output
		}
	}
	return n.Run(script)
}
