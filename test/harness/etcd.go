package harness

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// Etcd is an etcd cluster.
type Etcd struct{ Members []*EtcdMember }

// EtcdMember is an etcd process. It keeps its addresses and data across restarts.
type EtcdMember struct {
	*Process
	Address string // host:port for clients
	DataDir string
	Client  *clientv3.Client // connects to this member only
	args    []string
}

// RunEtcd runs an etcd cluster until the test ends. The flags go to each member.
func RunEtcd(t testing.TB, members int, flags ...string) *Etcd {
	t.Helper()
	e, err := StartEtcd(t.TempDir(), members, flags...)
	Must(t, err)
	t.Cleanup(e.Close)
	return e
}

// StartEtcd starts an etcd cluster in dir and waits until it has a leader.
func StartEtcd(dir string, members int, flags ...string) (*Etcd, error) {
	peers := make([]string, members)
	for i := range peers {
		peers[i] = fmt.Sprintf("etcd-%d=http://%s", i, FreeAddress())
	}
	e := &Etcd{}
	for _, peer := range peers {
		name, peerURL, _ := strings.Cut(peer, "=")
		m := &EtcdMember{Address: FreeAddress(), DataDir: filepath.Join(dir, name)}
		m.args = slices.Concat([]string{
			"--name", name, "--data-dir", m.DataDir, "--initial-cluster", strings.Join(peers, ","),
			"--listen-client-urls", m.URL(), "--advertise-client-urls", m.URL(),
			"--listen-peer-urls", peerURL, "--initial-advertise-peer-urls", peerURL,
			"--auto-compaction-retention", "5m", "--log-level", "warn",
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

// URL returns the member's endpoint.
func (m *EtcdMember) URL() string { return "http://" + m.Address }

// Start starts or restarts the member and replaces its Client. It does not wait for a
// quorum.
func (m *EtcdMember) Start() error {
	p, err := Start(serverCommand(Cache("etcd", "bin", "etcd"), m.args...))
	if err != nil {
		return fmt.Errorf("%w (run scripts/install-stores.sh)", err)
	}
	listenErr := p.WaitUntil(func() bool { return isListening(m.Address) })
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

// Close kills all members.
func (e *Etcd) Close() {
	for _, m := range e.Members {
		m.Client.Close()
		m.Kill()
	}
}
