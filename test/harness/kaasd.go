package harness

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"
)

// Binary returns the path of the kaasd binary under test: KAASD_BINARY if set,
// otherwise a fresh build.
func Binary(t testing.TB) string {
	t.Helper()
	if path := os.Getenv("KAASD_BINARY"); path != "" {
		return path
	}
	path := filepath.Join(t.TempDir(), "kaasd")
	if out, err := exec.Command("go", "build", "-ldflags=-s", "-o", path, "kaasd/cmd/kaasd").CombinedOutput(); err != nil {
		t.Fatalf("build kaasd: %v\n%s", err, out)
	}
	return path
}

// Command is exec.Command without the inherited environment variables that kaasd, etcd
// and MinIO read as settings.
func Command(binary string, args ...string) *exec.Cmd {
	cmd := exec.Command(binary, args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool {
		program, _, _ := strings.Cut(v, "_")
		return slices.Contains([]string{"KAASD", "KAFKA", "ETCD", "MINIO"}, program)
	})
	// A profile that the developer has selected must not redirect a test. Released binaries
	// reject KAASD_PROFILE, and other programs need their own configuration.
	if name := filepath.Base(binary); strings.HasPrefix(name, "kaasd") || name == "sh" || name == "bash" {
		cmd.Env = append(cmd.Env, NoProfiles)
	}
	return cmd
}

// NoProfiles is the variable that hides the user's saved connections from kaasd.
const NoProfiles = "XDG_CONFIG_HOME=" + os.DevNull

// serverCommand returns the command of a server. A launcher, if any, precedes the binary, and
// must run it in its own process, so that signals reach it.
func serverCommand(launcher []string, binary string, args ...string) *exec.Cmd {
	cmd := Command(binary, args...)
	if len(launcher) > 0 {
		env := cmd.Env
		cmd = exec.Command(launcher[0], slices.Concat(launcher[1:], cmd.Args)...)
		cmd.Env = env
	}
	cmd.SysProcAttr = serverAttributes
	return cmd
}

// StartBroker runs a "kaasd start" command and waits until the broker logs that it
// is ready, so the log level must be info or debug.
func StartBroker(cmd *exec.Cmd) (*Process, error) {
	p, err := Start(cmd)
	if err != nil {
		return nil, err
	}
	if err := p.WaitForOutput("kaasd ready"); err != nil {
		p.Kill()
		return nil, err
	}
	return p, nil
}

// Broker is a kaasd process with a plaintext listener. It keeps its addresses and
// data directory across restarts.
type Broker struct {
	*Process
	Binary  string
	DataDir string
	Address string   // host:port of the Kafka listener
	HTTP    string   // host:port of the HTTP endpoints
	Flags   []string // additional flags of "kaasd start"
	LogFile string   // if set, the output is also appended to this file

	// Launcher is a command that runs Binary, such as an emulator. It may be nil.
	Launcher []string

	// If there are Users, the broker has an authorizer, and a second listener at LoginAddress
	// on which they log in with PLAIN and Password.
	Users        []string
	LoginAddress string

	prefix       string   // of the namespace that RunBroker has put the clients on Address in
	clusterFlags []string // precede Flags
	nodeFlags    []string // precede Flags
	cluster      *Cluster // set if RunBroker started a cluster
	crashes      []string // of earlier processes
}

// NewBroker chooses free ports for a broker. It does not start it.
func NewBroker(binary, dataDir string, flags ...string) *Broker {
	return &Broker{Binary: binary, DataDir: dataDir, Address: FreeAddress(), HTTP: FreeAddress(), Flags: flags}
}

// Start starts or restarts the broker and waits until it is ready. The previous
// process must have exited.
func (b *Broker) Start() error { return b.start(StartBroker) }

// Launch is Start without the wait.
func (b *Broker) Launch() error { return b.start(Start) }

func (b *Broker) start(run func(*exec.Cmd) (*Process, error)) error {
	args := []string{"start", "--http-listen", b.HTTP, "--data-dir", b.DataDir, "--log-disk-reserve", "0"}
	listeners := "PLAINTEXT://" + b.Address
	var env []string
	if b.Users != nil {
		env = []string{usersVariable(b.Users)}
		if b.LoginAddress == "" {
			b.LoginAddress = FreeAddress()
		}
		listeners += ",SASL_PLAINTEXT://" + b.LoginAddress
		args = append(args, loginFlags...)
	}
	args = append(args, "--listeners", listeners)
	cmd := serverCommand(b.Launcher, b.Binary, slices.Concat(args, b.clusterFlags, b.nodeFlags, b.Flags)...)
	cmd.Env = append(cmd.Env, env...)
	if b.LogFile != "" {
		cmd.Stderr = appendingFile(b.LogFile)
	}
	p, err := run(cmd)
	if err != nil {
		return err
	}
	b.crashes = b.Crashes()
	b.Process = p
	return nil
}

// crashReport matches the beginning of the Go runtime's report of a panic or a data race,
// and the broker's message about a panic that closed only one connection.
var crashReport = regexp.MustCompile(`(?m)^(panic: |fatal error: |WARNING: DATA RACE)|"msg":"(request panicked|panic )`)

// Crashes returns the crash reports of all processes of the broker. A test that kills and
// restarts it would not notice them otherwise.
func (b *Broker) Crashes() []string {
	if b.Process == nil {
		return nil
	}
	out := b.Output()
	at := crashReport.FindStringIndex(out)
	if at == nil {
		return b.crashes
	}
	return append(slices.Clip(b.crashes), out[at[0]:min(at[0]+tailSize, len(out))])
}

// report fails the test if the broker has crashed, and logs its output if the test has failed.
func (b *Broker) report(t testing.TB, name string) {
	for _, crash := range b.Crashes() {
		t.Errorf("%s crashed:\n%s", name, crash)
	}
	if t.Failed() && b.Process != nil {
		t.Logf("%s:\n%s", name, b.Tail())
	}
}

// Running reports whether the broker was started and has not exited.
func (b *Broker) Running() bool { return b.Process != nil && !b.Exited() }

// RunBroker runs a broker until the test ends. If the environment has CLUSTER=N, it is
// the first of a cluster of N brokers, and otherwise a single node. With NAMESPACE=1, the
// clients on Address are in a namespace, as its admin.
func RunBroker(t testing.TB, flags ...string) *Broker {
	t.Helper()
	brokers := 0
	if size := os.Getenv("CLUSTER"); size != "" {
		var err error
		brokers, err = strconv.Atoi(size)
		if err != nil || brokers < 1 {
			t.Fatalf("CLUSTER is %q, want a number of brokers", size)
		}
	}
	if !InNamespace(t) {
		return RunWithUsers(t, brokers, nil, flags...)
	}
	b := RunWithUsers(t, brokers, []string{Operator}, flags...)
	b.StoreNamespace(t, suiteTenant, "users=ANONYMOUS", "admins=ANONYMOUS")
	b.prefix = suiteTenant + "."
	return b
}

// RunWithUsers runs a cluster whose brokers have Users until the test ends, and returns the
// first one. With 0 brokers it runs a single node.
func RunWithUsers(t testing.TB, brokers int, users []string, flags ...string) *Broker {
	t.Helper()
	if brokers == 0 {
		return runSingleNode(t, users, flags)
	}
	c := NewCluster(t, RunEtcd(t, 1), RunMinIO(t), append([]string{"--cluster-checkpoint-interval=5s"}, flags...)...)
	c.Users = users
	Must(t, c.Grow(brokers))
	if WithFastCommits(t) {
		for _, n := range c.Nodes {
			n.AwaitFastCommits(t, "on")
		}
		t.Cleanup(func() { t.Logf("%.0f bytes were committed through etcd", c.Metrics(t)[CopiedBytes]) })
	}
	c.Nodes[0].cluster = c
	return c.Nodes[0].Broker
}

// RunSingleNode runs a broker on a temporary data directory until the test ends. The test
// fails if the broker crashes.
func RunSingleNode(t testing.TB, flags ...string) *Broker {
	t.Helper()
	return runSingleNode(t, nil, flags)
}

func runSingleNode(t testing.TB, users, flags []string) *Broker {
	t.Helper()
	b := NewBroker(Binary(t), t.TempDir(), flags...)
	b.Users = users
	b.Run(t)
	return b
}

// Run starts the broker, and kills it when the test ends. The test fails if the broker crashes.
func (b *Broker) Run(t testing.TB) {
	t.Helper()
	if err := b.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		b.Kill()
		b.report(t, "broker")
	})
}

// InCluster reports whether the broker runs in cluster mode.
func (b *Broker) InCluster() bool { return b.clusterFlags != nil }

// All returns the broker and those that RunBroker started with it.
func (b *Broker) All() []*Broker {
	all := []*Broker{b}
	if b.cluster != nil {
		for _, n := range b.cluster.Nodes[1:] {
			all = append(all, n.Broker)
		}
	}
	return all
}

// Metrics returns the sum of each series over All.
func (b *Broker) Metrics(t testing.TB) map[string]float64 {
	t.Helper()
	if b.cluster != nil {
		return b.cluster.Metrics(t)
	}
	return Metrics(t, b.HTTP)
}

// KillAndRestart kills All with SIGKILL and starts them again with b.Flags.
func (b *Broker) KillAndRestart(t testing.TB) {
	t.Helper()
	var g errgroup.Group
	for _, each := range b.All() {
		each.Kill()
		each.Flags = b.Flags
		g.Go(each.Start)
	}
	Must(t, g.Wait())
}

// appendingFile is the path of a file that is opened for each write.
type appendingFile string

func (path appendingFile) Write(p []byte) (int, error) {
	f, err := os.OpenFile(string(path), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	return f.Write(p)
}
