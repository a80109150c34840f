package harness

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// EtcdVersions are the minor versions that scripts/install-stores.sh provides.
var EtcdVersions = []string{"3.7", "3.6"}

// EtcdProgram returns the path of etcd or etcdutl. An empty version selects $TEST_ETCD, or
// else the newest.
func EtcdProgram(version, name string) string {
	version = cmp.Or(version, os.Getenv("TEST_ETCD"), EtcdVersions[0])
	if version == EtcdVersions[0] {
		return Cache("etcd", "bin", name)
	}
	return Cache("etcd-"+version, "bin", name)
}

// Etcd is an etcd cluster.
type Etcd struct{ Members []*EtcdMember }

// EtcdMember is an etcd process. It keeps its addresses and data across restarts.
type EtcdMember struct {
	*Process
	Address string // host:port for clients
	Host    *Host  // nil unless it is in a Network
	DataDir string
	Client  *clientv3.Client // connects to this member only
	version string
	peer    []string // the flags that identify the member, for etcd and etcdutl
	args    []string
}

// RunEtcd runs an etcd cluster until the test ends. The flags go to each member.
func RunEtcd(t testing.TB, members int, flags ...string) *Etcd {
	t.Helper()
	return RunEtcdVersion(t, "", members, flags...)
}

// RunEtcdVersion is RunEtcd for one of EtcdVersions.
func RunEtcdVersion(t testing.TB, version string, members int, flags ...string) *Etcd {
	t.Helper()
	return runEtcd(t, version, make([]*Host, members), flags)
}

func runEtcd(t testing.TB, version string, hosts []*Host, flags []string) *Etcd {
	t.Helper()
	e, err := startEtcd(t.TempDir(), version, hosts, flags)
	Must(t, err)
	t.Cleanup(e.Close)
	return e
}

// StartEtcd starts an etcd cluster in dir and waits until it has a leader.
func StartEtcd(dir string, members int, flags ...string) (*Etcd, error) {
	return startEtcd(dir, "", make([]*Host, members), flags)
}

func startEtcd(dir, version string, hosts []*Host, flags []string) (*Etcd, error) {
	peers := make([]string, len(hosts))
	for i := range peers {
		peers[i] = fmt.Sprintf("etcd-%d=http://%s", i, hosts[i].freeAddress())
	}
	e := &Etcd{}
	for i, peer := range peers {
		name, peerURL, _ := strings.Cut(peer, "=")
		m := &EtcdMember{Address: hosts[i].freeAddress(), Host: hosts[i], DataDir: filepath.Join(dir, name), version: version}
		m.peer = []string{
			"--name", name, "--data-dir", m.DataDir,
			"--initial-cluster", strings.Join(peers, ","), "--initial-advertise-peer-urls", peerURL,
		}
		m.args = slices.Concat(m.peer, []string{
			"--listen-client-urls", m.URL(), "--advertise-client-urls", m.URL(), "--listen-peer-urls", peerURL,
			"--log-level", "warn",
		}, flags)
		if err := m.Start(); err != nil {
			e.Close()
			return nil, err
		}
		e.Members = append(e.Members, m)
	}
	if _, err := e.Leader(); err != nil {
		e.Close()
		return nil, err
	}
	return e, nil
}

// PeerFlags returns the flags that identify the member to etcd and etcdutl, as names and values.
func (m *EtcdMember) PeerFlags() []string { return m.peer }

// URL returns the member's endpoint.
func (m *EtcdMember) URL() string { return "http://" + m.Address }

// Start starts or restarts the member and replaces its Client. It does not wait for a
// quorum.
func (m *EtcdMember) Start() error {
	p, err := Start(serverCommand(m.Host.launcher(), EtcdProgram(m.version, "etcd"), m.args...))
	if err != nil {
		return fmt.Errorf("%w (run scripts/install-stores.sh)", err)
	}
	listenErr := p.WaitUntil(func() bool { return IsListening(m.Address) })
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{m.URL()}, Logger: zap.NewNop()})
	if err := errors.Join(listenErr, err); err != nil {
		p.Kill()
		return err
	}
	if m.Client != nil {
		m.Client.Close()
	}
	m.Process, m.Client = p, client
	return nil
}

// Endpoints returns the URLs of all members.
func (e *Etcd) Endpoints() (urls []string) {
	for _, m := range e.Members {
		urls = append(urls, m.URL())
	}
	return urls
}

// Leader waits until a member reports that it is the leader.
func (e *Etcd) Leader() (*EtcdMember, error) {
	for deadline := time.Now().Add(Timeout); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		if i := slices.IndexFunc(e.Members, (*EtcdMember).isLeader); i >= 0 {
			return e.Members[i], nil
		}
	}
	return nil, e.Members[0].withOutput(fmt.Errorf("no leader after %v", Timeout))
}

func (m *EtcdMember) isLeader() bool {
	if m.Exited() {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	status, err := m.Client.Status(ctx, m.URL())
	return err == nil && status.Leader == status.Header.MemberId
}

// Snapshot saves a snapshot, as "etcdctl snapshot save" does, and returns its path.
func (e *Etcd) Snapshot(t testing.TB) string {
	t.Helper()
	leader, err := e.Leader()
	Must(t, err)
	stream, err := leader.Client.Snapshot(t.Context())
	Must(t, err)
	defer stream.Close()
	data, err := io.ReadAll(stream)
	Must(t, err)
	path := filepath.Join(t.TempDir(), "snapshot.db")
	Must(t, os.WriteFile(path, data, 0o600))
	return path
}

// Restore kills all members, replaces their data by "etcdutl snapshot restore" with the
// flags, starts them at their old addresses and waits for a leader. The snapshot may be of
// another cluster.
func (e *Etcd) Restore(t testing.TB, snapshot string, flags ...string) {
	t.Helper()
	for _, m := range e.Members {
		m.Kill()
	}
	for _, m := range e.Members {
		Must(t, os.RemoveAll(m.DataDir))
		args := slices.Concat([]string{"snapshot", "restore", snapshot}, m.peer, flags)
		Run(t, Command(EtcdProgram(m.version, "etcdutl"), args...))
		Must(t, m.Start())
	}
	_, err := e.Leader()
	Must(t, err)
}

// RequirePasswords enables authentication, with a user that may read and write the prefix
// of its own name. It returns a client of root, because those of the members lose access.
func (e *Etcd) RequirePasswords(t testing.TB, user, password string) *clientv3.Client {
	t.Helper()
	ctx, client, rootPassword := t.Context(), e.Members[0].Client, rand.Text()
	must := func(_ any, err error) { Must(t, err) }
	for name, password := range map[string]string{"root": rootPassword, user: password} {
		must(client.UserAdd(ctx, name, password))
		must(client.RoleAdd(ctx, name))
		must(client.UserGrantRole(ctx, name, name))
	}
	must(client.RoleGrantPermission(ctx, user, user+"/", clientv3.GetPrefixRangeEnd(user+"/"), clientv3.PermissionType(clientv3.PermReadWrite)))
	must(client.AuthEnable(ctx))
	root, err := clientv3.New(clientv3.Config{Endpoints: e.Endpoints(), Username: "root", Password: rootPassword, Logger: zap.NewNop()})
	Must(t, err)
	t.Cleanup(func() { root.Close() })
	return root
}

// Close kills all members.
func (e *Etcd) Close() {
	for _, m := range e.Members {
		m.Client.Close()
		m.Kill()
	}
}
