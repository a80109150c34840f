//go:build e2e && linux

package drills

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"kaasd/test/harness"
)

// member is the user of the tenant shop, which has a namespace. Its name differs from the tenant's.
const member = "app"

// release is a single node or a cluster with the tenant shop, whose topic orders has three partitions.
type release struct {
	t               *testing.T
	*harness.Broker                  // the first one
	cluster         *harness.Cluster // nil for a single node
	brokers         []*harness.Broker
	volume          *harness.Volume // holds the data directory of the first broker; may be nil
	dir             string          // for the broker's other files
	loads           []func()        // each stops one

	exporter        *harness.Process
	exporterAddress string
}

// newRelease returns a release that is not running yet, so that its brokers' flags can change.
func newRelease(t *testing.T, clustered bool) *release {
	r := &release{t: t, dir: t.TempDir()}
	if clustered {
		r.cluster = harness.NewCluster(t, harness.RunEtcd(t, 1), harness.RunMinIO(t), "--cluster-shards=2")
		r.cluster.Proxied = true
		r.brokers = []*harness.Broker{r.cluster.AddNode().Broker, r.cluster.AddNode().Broker}
	} else {
		r.brokers = []*harness.Broker{harness.NewBroker(harness.Binary(t), t.TempDir())}
	}
	r.Broker = r.brokers[0]
	for _, b := range r.brokers {
		b.Users = []string{harness.Operator, member}
	}
	r.addFlags("--quota-model=kafka")
	return r
}

func (r *release) addFlags(flags ...string) {
	for _, b := range r.brokers {
		b.Flags = append(b.Flags, flags...)
	}
}

// useVolume gives the first broker a file system of its own, or skips the test.
func (r *release) useVolume() {
	r.volume = harness.MountImage(r.t, harness.Format{Kind: "ext4"}, filepath.Join(r.dir, "image"), 256<<20)
	r.DataDir = filepath.Join(r.volume.Dir, "data")
	r.t.Cleanup(r.kill) // before the unmount
}

func (r *release) run() {
	if r.cluster == nil {
		r.Run(r.t)
	}
	r.start()
	r.StoreNamespace(r.t, "shop", "users="+member, "admins="+member)
	r.kaasd("topic create shop.orders --partitions 3")
	for _, b := range r.brokers {
		harness.Eventually(r.t, func() error {
			if got := harness.Metrics(r.t, b.HTTP)["kaasd_topics"]; got == 0 {
				return fmt.Errorf("%s lacks the topic", b.Address)
			}
			return nil
		})
	}
}

// start starts the brokers that are not running.
func (r *release) start() {
	if r.cluster != nil {
		harness.Must(r.t, r.cluster.Start())
	} else if !r.Running() {
		harness.Must(r.t, r.Start())
	}
}

func (r *release) kill() {
	if r.cluster != nil {
		r.cluster.Kill()
	} else if r.Running() {
		r.Kill()
	}
}

// whileStopped calls change between a clean stop of the first broker and its start.
func (r *release) whileStopped(change func()) {
	harness.Must(r.t, r.Stop())
	change()
	r.start()
}

// kaasd runs a command as the operator. Spaces separate its arguments.
func (r *release) kaasd(line string) string {
	r.t.Helper()
	return harness.Run(r.t, harness.Command(r.Binary, append(strings.Fields(line), r.OperatorFlags(r.t)...)...))
}

// writeFile atomically replaces a file in r.dir, and returns its path.
func (r *release) writeFile(name, content string) string {
	path := filepath.Join(r.dir, name)
	harness.Must(r.t, os.WriteFile(path+".new", []byte(content), 0o600))
	harness.Must(r.t, os.Rename(path+".new", path))
	return path
}

// export runs "kaasd tenant metrics" at an address until the test ends.
func (r *release) export(address string) {
	properties := r.writeFile("member.properties", fmt.Sprintf("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"+
		"sasl.username=%s\nsasl.password=%s\n", member, harness.Password))
	p, err := harness.Start(harness.Command(r.Binary, "tenant", "metrics", "--interval=1s", "--listen", address,
		"--bootstrap-server", r.LoginAddress, "--command-config", properties))
	harness.Must(r.t, err)
	r.t.Cleanup(p.Kill)
	r.exporter = p
	r.exporterAddress = address
	harness.Must(r.t, p.WaitUntil(func() bool {
		if !harness.IsListening(address) {
			return false
		}
		values := harness.Metrics(r.t, address)
		return values[`kaasd_team_up{tenant="shop"}`] == 1 && values[`kaasd_team_lag_up{tenant="shop"}`] == 1
	}))
}

func login(user string) kgo.Opt {
	return kgo.SASL(plain.Auth{User: user, Pass: harness.Password}.AsMechanism())
}

// connect returns a client that retries soon, and produces to the partitions that its records name. It is the
// member's unless the options have another login.
func (r *release) connect(clientID string, options ...kgo.Opt) *kgo.Client {
	var seeds []string
	for _, b := range r.brokers {
		seeds = append(seeds, b.LoginAddress)
	}
	client, err := kgo.NewClient(slices.Concat([]kgo.Opt{
		kgo.SeedBrokers(seeds...), kgo.ClientID(clientID),
		kgo.DefaultProduceTopic("orders"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite(),
		kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(100 * time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }),
	}, options, []kgo.Opt{login(member)})...) // the first login counts
	harness.Must(r.t, err)
	r.t.Cleanup(client.Close)
	return client
}

// records returns a record of a size for each partition of orders.
func records(size int) (list []*kgo.Record) {
	for partition := range int32(3) {
		list = append(list, &kgo.Record{Partition: partition, Value: make([]byte, size)})
	}
	return list
}

// write returns when each partition of orders has another record.
func (r *release) write(size int) {
	client := r.connect("writer")
	defer client.Close()
	defer time.AfterFunc(harness.Timeout, client.Close).Stop()
	harness.Must(r.t, client.ProduceSync(r.t.Context(), records(size)...).FirstErr())
}

// repeat calls step with a short pause until stop is called, or the test ends.
func (r *release) repeat(step func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(r.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			step(ctx)
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	r.t.Cleanup(stop)
	r.loads = append(r.loads, stop)
	return stop
}

// keepWriting writes to each partition of orders, and ignores errors.
func (r *release) keepWriting(clientID string, size int, options ...kgo.Opt) (stop func()) {
	client := r.connect(clientID, append(options, kgo.RecordRetries(1))...)
	stopLoop := r.repeat(func(ctx context.Context) {
		defer context.AfterFunc(ctx, client.Close)() // a context does not end a request in flight
		client.ProduceSync(ctx, records(size)...)
	})
	return func() {
		stopLoop()
		client.Close()
	}
}

// await waits until the brokers' sum of a selector's series is at least want.
func (r *release) await(want float64, selector string) {
	r.t.Helper()
	harness.Eventually(r.t, func() error {
		got := 0.0
		for _, b := range r.brokers {
			if !harness.IsListening(b.HTTP) {
				continue
			}
			for series, value := range harness.Metrics(r.t, b.HTTP) {
				if selects(selector, series) {
					got += value
				}
			}
		}
		if got < want {
			return fmt.Errorf("%s: got %v, want at least %v", selector, got, want)
		}
		return nil
	})
}
