//go:build e2e

package monitoring

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"kaasd/test/harness"
)

const fileUser = `{"version": 1, "users": [
  {"username": "etl", "authType": "plain", "plainPassword": "` + harness.Password + `", "quotas": {"producerMaxByteRatePerBroker": 4096}}
]}`

// site is a broker or a cluster whose first listener takes no login, and allows nothing.
type site struct {
	*harness.Broker
	*browser
	t *testing.T
}

// openSite opens the UI of a broker with users, and gives its commands the operator's login.
func openSite(t *testing.T, module string, brokers int, users []string, flags ...string) *site {
	t.Helper()
	b := harness.RunWithUsers(t, brokers, append(users, harness.Operator), flags...)
	s := &site{b, openBrowser(t, b, module, "http://"+b.HTTP+"/ui/"), t}
	must(t, os.Symlink(b.OperatorFlags(t)[3], filepath.Join(s.dir, "admin.properties")))
	return s
}

// TestOfferedCommandsWork copies each command from the page, and runs it in a shell.
func TestOfferedCommandsWork(t *testing.T) {
	t.Parallel()
	for name, brokers := range map[string]int{"two listeners": 0, "cluster": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			users := []string{"billing", "reader", "pods", "jobs", "admin-job", "shop", "logs"}
			flags := []string{"--quota-model=kafka", "--quota-window-num=2", "--credentials-file", writeFile(t, t.TempDir(), "credentials.json", fileUser)}
			if brokers > 0 {
				flags = append(flags, "--cluster-shards=2")
			}
			s := openSite(t, "commands.mjs", brokers, users, flags...)
			s.check(t, "firstTraffic", "suggestedPolicy")
			s.allowClients()
			s.raiseQuotas()
			s.raiseTenantLimits()
		})
	}
}

// In the user model, each broker has its own overrides. By default, only admin may set them.
func TestOfferedOverrideReachesAllBrokers(t *testing.T) {
	t.Parallel()
	users := strings.Replace(fileUser, "[", `[{"username": "admin", "authType": "plain", "plainPassword": "test-secret"},`, 1)
	c := harness.NewCluster(t, harness.RunEtcd(t, 1), harness.RunMinIO(t), "--cluster-shards=2", "--sasl-enabled-mechanisms=PLAIN",
		"--quota-model=user", "--credentials-file", writeFile(t, t.TempDir(), "credentials.json", users))
	for range 2 {
		n := c.AddNode()
		n.LoginAddress = n.Address
		n.Flags = append(n.Flags, "--listeners=SASL_PLAINTEXT://"+n.Address)
	}
	must(t, c.Start())
	b := c.Node(1).Broker
	s := &site{b, openBrowser(t, b, "commands.mjs", "http://"+b.HTTP+"/ui/"), t}
	writeFile(t, s.dir, "admin.properties",
		"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=admin\nsasl.password=test-secret\n")
	set := harness.Command(b.Binary, "quota", "set", "--user=etl", "produce=3KiB", "--bootstrap-server", b.Address,
		"--command-config", filepath.Join(s.dir, "admin.properties"))
	must(t, set.Run())
	s.throttle("quotaFromOverride", "etl", "orders", "loader")
	for _, n := range c.Nodes {
		out, err := harness.Command(b.Binary, "quota", "resolve", "--user=etl", "--http", "http://"+n.HTTP).Output()
		if err != nil || !regexp.MustCompile(`produce +6 KiB/s +user +override`).Match(out) {
			t.Errorf("broker %d: got %v and %s, want the override", n.ID, err, out)
		}
	}
}

// kaasd runs a command as the operator. Spaces separate its arguments.
func (s *site) kaasd(line string) {
	s.t.Helper()
	harness.Run(s.t, harness.Command(s.Binary, append(strings.Split(line, " "), s.OperatorFlags(s.t)...)...))
}

func (s *site) connect(user, clientID string, options ...kgo.Opt) *kgo.Client {
	login := kgo.SASL(plain.Auth{User: user, Pass: harness.Password}.AsMechanism())
	return newClient(s.t, s.LoginAddress, clientID, append(options, login)...)
}

// repeat calls try with one new client after another, as a service that restarts, until it succeeds or stop is called.
func (s *site) repeat(connect func() *kgo.Client, try func(context.Context, *kgo.Client) error) (succeeded func(), stop func()) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 3*harness.Timeout)
	var err error
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
			client := connect()
			err = try(ctx, client)
			client.Close()
			if err == nil {
				return
			}
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	s.t.Cleanup(stop)
	return func() {
		defer time.AfterFunc(harness.Timeout, cancel).Stop()
		running.Wait()
		must(s.t, err)
	}, stop
}

func (s *site) allowClients() {
	consume := func(ctx context.Context, c *kgo.Client) error { return c.PollFetches(ctx).Err() }
	initialize := func(ctx context.Context, c *kgo.Client) error {
		_, _, err := c.ProducerID(ctx)
		return err
	}
	lookUp := func(ctx context.Context, c *kgo.Client) error {
		name := "absent"
		resp, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}, AllowAutoTopicCreation: true}).RequestWith(ctx, c)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	}
	s.kaasd("acl add --user reader --operation describe --topic absent")
	for _, service := range []struct {
		step, user string
		try        func(context.Context, *kgo.Client) error
		options    []kgo.Opt
	}{
		{"allowProducer", "billing", produceOrder, nil},
		{"allowTransactions", "billing", initialize, []kgo.Opt{kgo.TransactionalID("pay $ments")}},
		{"allowConsumer", "reader", consume, []kgo.Opt{kgo.ConsumeTopics("orders")}},
		{"allowGroup", "reader", consume, []kgo.Opt{kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("it's,\u00a0mine")}},
		{"allowIdempotence", "reader", initialize, nil},
		{"allowCreation", "reader", lookUp, nil},
	} {
		succeeded, _ := s.repeat(func() *kgo.Client { return s.connect(service.user, "service", service.options...) }, service.try)
		s.check(s.t, service.step)
		succeeded()
	}

	outdated := kgo.SASL(plain.Auth{User: "jobs", Pass: "outdated"}.AsMechanism())
	_, stop := s.repeat(func() *kgo.Client { return s.connect("jobs", "nightly", outdated) }, produceOrder)
	s.check(s.t, "failedLogin")
	stop()
}

// throttle runs a step while some clients of a user produce as much as they can.
func (s *site) throttle(step, user, topic string, clientIDs ...string) {
	for _, id := range clientIDs {
		client := s.connect(user, id)
		defer client.Close()
		produceDespiteErrors(s.t, client, topic, 8<<10)
	}
	s.check(s.t, step)
}

func (s *site) raiseQuotas() {
	s.kaasd("acl add --user etl --user pods --user jobs --user admin-job --producer --topic orders")
	s.throttle("quotaFromFile", "etl", "orders", "loader")

	s.kaasd("quota set --user pods --client-default produce=4KiB")
	s.throttle("podsUnderDefault", "pods", "orders", "web-1", "web-2", "web-3")
	s.throttle("noBreakSpace", "pods", "orders", "a\u00a0b  c")

	s.kaasd("quota set --user pods --client-id job-1 produce=2KiB")
	s.kaasd("quota set --user pods --client-id job-2 produce=3KiB")
	s.kaasd("quota set --user pods --client-id job-3 produce=5KiB")
	s.throttle("podsWithOwnQuotas", "pods", "orders", "job-1", "job-2", "job-3")

	s.kaasd("quota set --user admin-job request=0.001")
	s.throttle("requestQuota", "admin-job", "orders", "cron-1", "cron-2")
	s.throttle("firstQuota", "billing", "orders", "invoices")
}

func (s *site) raiseTenantLimits() {
	s.StoreNamespace(s.t, "shop", "users=shop", "produce=8KiB", "burst=1s")
	s.throttle("tenantRate", "shop", "events", "cart", "checkout-1", "checkout-2")

	s.StoreNamespace(s.t, "logs", "users=logs")
	shipper := s.connect("logs", "shipper")
	for range 6 {
		must(s.t, shipper.ProduceSync(s.t.Context(), &kgo.Record{Topic: "events", Value: make([]byte, 512<<10)}).FirstErr())
	}
	s.kaasd("tenant set logs --max-storage 1MiB")
	s.check(s.t, "fullWithoutRejection")

	produceDespiteErrors(s.t, shipper, "events", 512<<10)
	s.check(s.t, "rejectedAtStorageLimit")
	shipper.Close()
	s.kaasd("tenant set logs --max-storage 1GiB")
	s.check(s.t, "limitAlreadyRaised")
}
