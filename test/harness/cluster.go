package harness

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"
)

// Cluster is a set of brokers on etcd and MinIO. Set the exported fields before the
// first AddNode.
type Cluster struct {
	Etcd    *Etcd
	MinIO   *MinIO
	Binary  string
	Dir     string   // parent of the brokers' data directories
	LogDir  string   // receives a log file for each broker
	Prefix  string   // cluster.prefix
	Flags   []string // additional flags of every broker
	Users   []string // Broker.Users of every broker
	Proxied bool     // each broker reaches the stores through proxies of its own
	Network *Network // if set, each broker gets a host in it; excludes Proxied and Users
	Nodes   []*Node  // Nodes[i] has node.id i+1

	// NodeFlags returns additional flags of one broker. It may be nil.
	NodeFlags func(id int32) []string

	addresses map[int32]string // of removed nodes, by ID
}

// Node is a broker of a Cluster.
type Node struct {
	*Broker
	ID            int32
	Host          *Host // nil unless Cluster.Network is set
	EtcdEndpoints []string
	EtcdLink      *Link       // nil unless Cluster.Proxied
	Store         *StoreProxy // nil unless Cluster.Proxied
}

// RunCluster runs one etcd member, MinIO and the brokers until the test ends.
func RunCluster(t testing.TB, brokers int, flags ...string) *Cluster {
	t.Helper()
	c := NewCluster(t, RunEtcd(t, 1), RunMinIO(t), flags...)
	Must(t, c.Grow(brokers))
	return c
}

// NewCluster returns a cluster without brokers. Those added later are killed when the
// test ends, and their output is logged if it failed. "go test -artifacts" keeps all of it.
func NewCluster(t testing.TB, etcd *Etcd, store *MinIO, flags ...string) *Cluster {
	t.Helper()
	if WithFastCommits(t) {
		flags = append([]string{FastCommitFlag}, flags...)
	}
	c := &Cluster{Etcd: etcd, MinIO: store, Binary: Binary(t), Dir: t.TempDir(), LogDir: t.ArtifactDir(), Prefix: "kaasd", Flags: flags}
	t.Cleanup(func() {
		c.Close()
		for _, n := range c.Nodes {
			n.report(t, fmt.Sprint("broker ", n.ID))
		}
	})
	return c
}

// StoreFlags returns the flags that connect a kaasd command to the cluster's stores.
func (c *Cluster) StoreFlags() []string { return c.storeFlags(c.Etcd.Endpoints(), c.MinIO.URL()) }

func (c *Cluster) storeFlags(etcd []string, store string) []string {
	return []string{
		"--cluster-etcd-endpoints=" + strings.Join(etcd, ","), "--cluster-prefix=" + c.Prefix, "--cluster-s3-endpoint=" + store,
		"--cluster-s3-bucket=" + c.MinIO.Bucket, "--cluster-s3-credentials-file=" + c.MinIO.CredentialsFile,
	}
}

// AddNode adds a broker with the next node.id. It does not start it.
func (c *Cluster) AddNode(flags ...string) *Node {
	n := &Node{ID: int32(len(c.Nodes) + 1)}
	etcd, store := c.Etcd.Endpoints(), c.MinIO.URL()
	if c.Proxied {
		n.EtcdLink, n.Store = &Link{}, NewStoreProxy(c.MinIO.Address)
		for i, m := range c.Etcd.Members {
			etcd[i] = "http://" + n.EtcdLink.Forward(m.Address)
		}
		store = n.Store.URL
	}
	n.EtcdEndpoints = etcd
	dir := filepath.Join(c.Dir, fmt.Sprint("broker-", n.ID))
	n.Broker = NewBroker(c.Binary, dir, slices.Concat(c.Flags, flags)...)
	// franz-go ignores the address in a FindCoordinator response. It would send EndTxn to a node's
	// earlier address until it refreshes its metadata, which by default takes five minutes.
	n.Address = cmp.Or(c.addresses[n.ID], n.Address)
	if c.Network != nil {
		n.Host = c.Network.addHost(filepath.Base(dir))
		n.Address = n.Host.freeAddress()
		n.HTTP = n.Host.freeAddress()
		n.Launcher = n.Host.launcher()
	}
	n.Users = c.Users
	n.clusterFlags = append(c.storeFlags(etcd, store), fmt.Sprint("--node-id=", n.ID), "--cluster-listen="+n.Host.freeAddress())
	if c.NodeFlags != nil {
		n.nodeFlags = c.NodeFlags(n.ID)
	}
	n.LogFile = filepath.Join(c.LogDir, filepath.Base(dir)+".log")
	c.Nodes = append(c.Nodes, n)
	return n
}

// Grow adds brokers and calls Start.
func (c *Cluster) Grow(brokers int) error {
	for range brokers {
		c.AddNode()
	}
	return c.Start()
}

// Start concurrently starts the brokers that are not running, and waits until they are
// ready.
func (c *Cluster) Start() error {
	var g errgroup.Group
	for _, n := range c.Nodes {
		if !n.Running() {
			g.Go(n.Start)
		}
	}
	return g.Wait()
}

// Node returns the broker with a node.id.
func (c *Cluster) Node(id int32) *Node { return c.Nodes[id-1] }

// Addresses returns the Kafka host:port of every broker.
func (c *Cluster) Addresses() (addresses []string) {
	for _, n := range c.Nodes {
		addresses = append(addresses, n.Address)
	}
	return addresses
}

// Metrics returns the sum of each series over the running brokers.
func (c *Cluster) Metrics(t testing.TB) map[string]float64 {
	t.Helper()
	sums := map[string]float64{}
	for _, n := range c.Nodes {
		if n.Running() {
			for series, value := range Metrics(t, n.HTTP) {
				sums[series] += value
			}
		}
	}
	return sums
}

// Kill kills all brokers. It pauses them first, so that none takes over from another.
func (c *Cluster) Kill() {
	for _, n := range c.Nodes {
		if n.Running() {
			n.Pause()
		}
	}
	for _, n := range c.Nodes {
		if n.Running() {
			n.Kill()
		}
	}
}

// Close kills all brokers and closes their proxies. The stores keep running.
func (c *Cluster) Close() {
	c.Kill()
	for _, n := range c.Nodes {
		n.closeProxies()
	}
}

// RemoveLast kills and removes the broker that was added last.
func (c *Cluster) RemoveLast() {
	last := c.Nodes[len(c.Nodes)-1]
	c.Nodes = c.Nodes[:len(c.Nodes)-1]
	if c.addresses == nil {
		c.addresses = map[int32]string{}
	}
	c.addresses[last.ID] = last.Address
	if last.Running() {
		last.Kill()
	}
	last.closeProxies()
}

func (n *Node) closeProxies() {
	if n.Store != nil {
		n.EtcdLink.Close()
		n.Store.Close()
	}
}
