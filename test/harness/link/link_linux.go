package link

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"kaasd/test/harness"
	"kaasd/test/harness/sandbox"
)

const (
	network = "198.51.100." // RFC 5737
	// NearIP is the test's own end of all links. It exists once there is a link.
	NearIP = network + "1"
)

var links, ports atomic.Int32

// FreeAddress returns an unused host:port at NearIP. The sandbox has no other servers, and the port is
// below those that the kernel assigns.
func FreeAddress() string { return fmt.Sprint(NearIP, ":", 10000+ports.Add(1)) }

// Options describe both directions of a link.
type Options struct {
	RoundTrip time.Duration
	Mbit      float64 // per second; 0 means 1,000
	Loss      float64 // the fraction of packets that is lost

	// Separate gives each TCP connection a rate and a queue of its own, as if each came from another device.
	Separate bool
	// Congestion is the congestion control of both ends, such as "cubic". The default is the host's.
	Congestion string
}

// Link leads to a network namespace of its own, the far end.
type Link struct {
	Options
	namespace string // its path
	down      atomic.Bool
}

const setup = `PATH=$PATH:/usr/sbin:/sbin name=$0 near=$1 far=$2 congestion=${3:+congctl $3}
ip netns add $name
ip link set $name-far netns $name
ip address replace $near/32 dev lo
ip link set $name txqueuelen 20000 up
ip route add $far dev $name src $near $congestion
ip -n $name address add $far peer $near dev $name-far
ip -n $name link set $name-far txqueuelen 20000 up
ip -n $name route change $near dev $name-far $congestion
ip -n $name link set lo up`

// New creates a link that lasts until the test ends. The test must have entered a sandbox.
func New(t testing.TB, o Options) *Link {
	t.Helper()
	if !sandbox.Inside() {
		t.Fatal("a link needs a sandbox")
	}
	number := links.Add(1)
	name := fmt.Sprint("link", number)
	l := &Link{Options: o, namespace: "/run/netns/" + name}
	var carrying sync.WaitGroup
	t.Cleanup(carrying.Wait) // after the devices have closed
	near := l.openDevice(t, name)
	far := l.openDevice(t, name+"-far")
	harness.Run(t, exec.Command("sh", "-ec", setup, name, NearIP, fmt.Sprint(network, 1+number), o.Congestion))
	carrying.Go(func() { l.carry(near, far) })
	carrying.Go(func() { l.carry(far, near) })
	return l
}

func (l *Link) openDevice(t testing.TB, name string) *os.File {
	t.Helper()
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		t.Skipf("this machine allows no sandbox with a link: open /dev/net/tun: %v", err)
	}
	request, err := unix.NewIfreq(name)
	harness.Must(t, err)
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI | unix.IFF_VNET_HDR)
	harness.Must(t, unix.IoctlIfreq(fd, unix.TUNSETIFF, request))
	if l.Mbit == 0 && l.Loss == 0 {
		// Where no single packet is dropped, several can cross in one system call, which saves CPU.
		harness.Must(t, unix.IoctlSetInt(fd, unix.TUNSETOFFLOAD, unix.TUN_F_CSUM|unix.TUN_F_TSO4))
	}
	device := os.NewFile(uintptr(fd), name)
	t.Cleanup(func() { device.Close() })
	return device
}

// Outage drops all packets for a time, and returns when the link is up again.
func (l *Link) Outage(length time.Duration) {
	l.down.Store(true)
	time.Sleep(length)
	l.down.Store(false)
}

// Launcher returns the words that run a command at the far end. Its priority is lower, so that it
// does not delay the packets.
func (l *Link) Launcher() []string {
	return []string{"nice", "-n", "5", "nsenter", "--net=" + l.namespace}
}

// Command changes cmd so that it runs at the far end, and returns it.
func (l *Link) Command(cmd *exec.Cmd) *exec.Cmd {
	cmd.Args = slices.Concat(l.Launcher(), cmd.Args)
	cmd.Path, cmd.Err = exec.LookPath(cmd.Args[0])
	return cmd
}

// Dial opens a TCP connection from the far end to an IP address and port.
func (l *Link) Dial(address string) (conn net.Conn, err error) {
	own, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return nil, err
	}
	defer own.Close()
	far, err := os.Open(l.namespace)
	if err != nil {
		return nil, err
	}
	defer far.Close()

	// The thread must return and live on: its end would kill the servers that it has started.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := unix.Setns(int(far.Fd()), unix.CLONE_NEWNET); err != nil {
		return nil, err
	}
	conn, err = net.DialTimeout("tcp", address, harness.Timeout)
	if err := unix.Setns(int(own.Fd()), unix.CLONE_NEWNET); err != nil {
		panic(fmt.Errorf("return from the far end of a link: %w", err))
	}
	return conn, err
}
