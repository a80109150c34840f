package container

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"kaasd/test/harness"
	"kaasd/test/harness/sandbox"
)

const (
	// Real clients have machines of their own, so a pod must hardly delay them.
	clientShares   = 8192
	reservedShares = 100_000
)

// Node stands for a Kubernetes node.
type Node struct {
	t     testing.TB
	group cgroup
	cores []string // that the test could use at first
	pods  int
}

// NewNode moves the test's process into a new node until the test ends. It skips the test if the machine
// allows no cgroup.
func NewNode(t testing.TB) *Node {
	t.Helper()
	skipOn := func(err error) {
		t.Helper()
		if err != nil {
			t.Skipf("this machine allows no container: %v", err)
		}
	}
	own, err := ownCgroup(t)
	skipOn(err)
	group, err := own.child(fmt.Sprint("kaasd-node-", os.Getpid()))
	skipOn(err)
	clients := group.mustChild("clients")
	skipOn(write(clients.cpu, "cgroup.procs", os.Getpid()))
	t.Cleanup(func() {
		for _, pid := range clients.processes() {
			_ = write(own.cpu, "cgroup.procs", pid) // fails if the process has ended
		}
	})
	// No process can return to a cgroup of version 2 while that delegates controllers, unless it is the root.
	delegated, _ := os.ReadFile(filepath.Join(own.cpu, "cgroup.subtree_control"))
	if own.version2 && len(delegated) == 0 {
		t.Cleanup(func() {
			for _, g := range []cgroup{group, own} {
				_ = write(g.cpu, "cgroup.subtree_control", strings.ReplaceAll(controllers, "+", "-"))
			}
		})
	}
	skipOn(own.delegate())
	skipOn(group.delegate())
	clients.setShares(clientShares)
	return &Node{t: t, group: group, cores: allowedCores(t)}
}

func ownCgroup(t testing.TB) (cgroup, error) {
	cpu, version2 := sandbox.OwnCgroup(t, "cpu")
	memory, memoryVersion2 := sandbox.OwnCgroup(t, "memory")
	if cpu == "" || memory == "" || version2 != memoryVersion2 {
		return cgroup{}, errors.New("the controllers cpu and memory are not mounted in one version of cgroups")
	}
	return cgroup{t: t, cpu: cpu, memory: memory, version2: version2}, nil
}

func allowedCores(t testing.TB) (cores []string) {
	var set unix.CPUSet
	harness.Must(t, unix.SchedGetaffinity(0, &set))
	for core := 0; len(cores) < set.Count(); core++ {
		if set.IsSet(core) {
			cores = append(cores, strconv.Itoa(core))
		}
	}
	return cores
}

// Reserve gives the node precedence over the machine's other work. A test that measures time, or
// needs a load at full strength, calls it.
func (n *Node) Reserve() *Node {
	n.group.setShares(reservedShares)
	return n
}

// addPod returns a new pod, and the cgroup of its only container. With 0 shares, it has the default.
func (n *Node) addPod(shares int) (pod, container cgroup) {
	n.pods++
	pod = n.group.mustChild(fmt.Sprint("pod-", n.pods))
	harness.Must(n.t, pod.delegate())
	if shares > 0 {
		pod.setShares(shares)
	}
	return pod, pod.mustChild("container")
}

// StartNeighbor runs a pod that spins on each core, until stop is called or the test ends.
func (n *Node) StartNeighbor(shares int) (stop func()) {
	_, group := n.addPod(shares)
	var loops []*harness.Process
	stop = func() {
		for _, p := range loops {
			p.Kill()
		}
	}
	n.t.Cleanup(stop)
	for _, core := range n.cores {
		cmd := exec.Command("taskset", "-c", core, "sh", "-ec", joinScript(group)+"while :; do :; done")
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		p, err := harness.Start(cmd)
		harness.Must(n.t, err)
		loops = append(loops, p)
	}
	return stop
}

// vacateCore keeps the test's process off one core until the test ends, and returns that core.
func (n *Node) vacateCore() string {
	if len(n.cores) < 2 {
		n.t.Skip("a container with a core of its own needs two cores")
	}
	pin := func(cores []string) {
		// taskset fails if a thread ends meanwhile.
		harness.Eventually(n.t, func() error {
			return exec.Command("taskset", "-apc", strings.Join(cores, ","), strconv.Itoa(os.Getpid())).Run()
		})
	}
	pin(n.cores[1:])
	n.t.Cleanup(func() { pin(n.cores) })
	return n.cores[0]
}

// joinScript returns shell commands that move the shell into g.
func joinScript(g cgroup) (script string) {
	for _, dir := range g.dirs() {
		script += fmt.Sprintf("echo $$ >'%s/cgroup.procs'\n", dir)
	}
	return script
}
