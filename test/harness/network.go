package harness

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// switchName is the network namespace of the bridge and of the firewall rules. No host can tell
// that its packets are dropped there.
const switchName = "switch"

// Network is a set of network namespaces on one bridge. It lasts as long as the sandbox.
type Network struct {
	Clients *Host // the test's own namespace

	t     testing.TB
	hosts int
	rules int
}

// Host is a network namespace with one address. A nil Host is the test's own loopback.
type Host struct {
	name     string
	ip       string
	lastPort int
}

// NewNetwork creates a network. The test must have entered a sandbox.
func NewNetwork(t testing.TB) *Network {
	t.Helper()
	if !inSandbox() {
		t.Fatal("a network needs a sandbox")
	}
	t.Setenv("NO_PROXY", "*") // only loopback is exempt by default
	n := &Network{t: t}
	n.ip("netns add " + switchName)
	n.ip("-n " + switchName + " link add name hub up type bridge")
	n.Clients = n.connect("clients", "")
	return n
}

// RunEtcd runs an etcd cluster with a host for each member.
func (n *Network) RunEtcd(members int) *Etcd {
	var hosts []*Host
	for i := range members {
		hosts = append(hosts, n.addHost(fmt.Sprint("etcd-", i)))
	}
	return runEtcd(n.t, "", hosts, nil)
}

// RunMinIO runs MinIO on a host of its own.
func (n *Network) RunMinIO() *MinIO { return runS3Server(n.t, "minio", n.addHost("minio")) }

// AddMachine adds a host for the test's own commands. It returns the host's IP address, and the words
// that run a command there.
func (n *Network) AddMachine(name string) (ip string, launcher []string) {
	h := n.addHost(name)
	return h.ip, h.launcher()
}

func (n *Network) addHost(name string) *Host {
	n.ip("netns add " + name)
	n.ip("-n " + name + " link set lo up")
	return n.connect(name, "-n "+name)
}

// connect joins the namespace that an option of ip selects to the bridge.
func (n *Network) connect(name, option string) *Host {
	n.hosts++
	h := &Host{name: name, ip: fmt.Sprint("192.0.2.", n.hosts), lastPort: 9000} // RFC 5737
	n.ip(option + " link add name eth0 type veth peer name " + name + " netns " + switchName)
	n.ip("-n " + switchName + " link set dev " + name + " master hub up")
	n.ip(option + " address add " + h.ip + "/24 dev eth0")
	n.ip(option + " link set dev eth0 up")
	return h
}

func (n *Network) ip(args string) {
	n.t.Helper()
	Run(n.t, networkTool(nil, "bin/ip", strings.Fields(args)...))
}

func nft(t testing.TB, commands string) string {
	t.Helper()
	cmd := networkTool((&Host{name: switchName}).launcher(), "usr/sbin/nft", "-f", "-")
	cmd.Stdin = strings.NewReader(commands)
	return Run(t, cmd)
}

// networkTool returns the command of a program that scripts/install-soak.sh has unpacked.
func networkTool(launcher []string, path string, args ...string) *exec.Cmd {
	cmd := serverCommand(launcher, Cache("network", path), args...)
	libraries, _ := filepath.Glob(Cache("network", "usr", "lib", "*-linux-gnu")) // the pattern is valid
	cmd.Env = append(cmd.Env, "LD_LIBRARY_PATH="+strings.Join(libraries, ":"))
	return cmd
}

func (h *Host) freeAddress() string {
	if h == nil {
		return FreeAddress()
	}
	h.lastPort++
	return fmt.Sprint(h.ip, ":", h.lastPort)
}

func (h *Host) launcher() []string {
	if h == nil {
		return nil
	}
	return []string{"nsenter", "--net=/run/netns/" + h.name}
}

// Rule silently drops packets between two sets of hosts, in both directions.
type Rule struct{ table string }

// Cut drops all IP packets.
func (n *Network) Cut(t testing.TB, these, those []*Host) Rule {
	t.Helper()
	return n.addRule(t, these, those, "")
}

// Forget drops the packets of the connections that are open now, like a firewall that has lost
// its state. New connections work.
func (n *Network) Forget(t testing.TB, these, those []*Host) Rule {
	t.Helper()
	return n.addRule(t, these, those, `
		tcp flags & (syn | ack) == syn add @known { ip saddr . tcp sport . ip daddr . tcp dport }
		ip saddr . tcp sport . ip daddr . tcp dport @known accept
		ip daddr . tcp dport . ip saddr . tcp sport @known accept`)
}

const ruleTemplate = `table bridge %[1]s {
	set known { type ipv4_addr . inet_service . ipv4_addr . inet_service; flags dynamic; size 65535; }
	chain selected {
		%[4]s
		counter drop
	}
	chain bridged {
		type filter hook forward priority 0;
		ip saddr { %[2]s } ip daddr { %[3]s } goto selected
		ip saddr { %[3]s } ip daddr { %[2]s } goto selected
	}
}
`

func (n *Network) addRule(t testing.TB, these, those []*Host, exceptions string) Rule {
	t.Helper()
	n.rules++
	r := Rule{table: fmt.Sprint("rule", n.rules)}
	nft(t, fmt.Sprintf(ruleTemplate, r.table, joinIPs(these), joinIPs(those), exceptions))
	return r
}

func joinIPs(hosts []*Host) string {
	var ips []string
	for _, h := range hosts {
		ips = append(ips, h.ip)
	}
	return strings.Join(ips, ", ")
}

var dropCounter = regexp.MustCompile(`counter packets (\d+) bytes \d+ drop`)

// Remove ends the rule, so retransmitted packets arrive late. The test fails if it dropped none.
func (r Rule) Remove(t testing.TB) {
	t.Helper()
	listing := nft(t, "list chain bridge "+r.table+" selected\n")
	nft(t, "delete table bridge "+r.table+"\n")
	match := dropCounter.FindStringSubmatch(listing)
	if match == nil || match[1] == "0" {
		t.Fatalf("the rule dropped no packet:\n%s", listing)
	}
	t.Logf("the rule dropped %s packets", match[1])
}
