//go:build e2e

package monitoring

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"kaasd/test/harness"
)

// The drills cover the dashboard and "kaasd tenant metrics".
func TestReportsShowAWaitForMemory(t *testing.T) {
	t.Parallel()
	b := harness.RunWithUsers(t, 0, []string{harness.Operator, "app"}, "--queued-max-request-bytes=2MiB")
	b.StoreNamespace(t, "shop", "users=app")
	login := kgo.SASL(plain.Auth{User: "app", Pass: harness.Password}.AsMechanism())
	for range 20 {
		device := newClient(t, b.LoginAddress, "device", login, kgo.Dialer(harness.SlowDialer(100_000)), kgo.DisableIdempotentWrite())
		produceDespiteErrors(t, device, "readings", 200_000)
	}

	for want, args := range map[string][]string{
		`produce +app +device .* \d+% memory`:            {"quota", "top", "--once", "--http", "http://" + b.HTTP},
		`device .* waiting \d+% for the broker's memory`: append([]string{"tenant", "describe", "shop"}, b.OperatorFlags(t)...),
	} {
		harness.Eventually(t, func() error {
			if got := harness.Run(t, harness.Command(b.Binary, args...)); !regexp.MustCompile(want).MatchString(got) {
				return fmt.Errorf("%s: got\n%swant %s", args, got, want)
			}
			return nil
		})
	}
	openBrowser(t, b, "incidents.mjs", "http://"+b.HTTP+"/ui/").check(t, "waitForMemory")
}

func TestUIShowsAnOfflinePartition(t *testing.T) {
	t.Parallel()
	b := harness.RunSingleNode(t)
	harness.CreateTopic(t, []string{b.Address}, "orders", 1, nil)
	must(t, os.WriteFile(filepath.Join(b.DataDir, "orders-0"), []byte("not a directory"), 0o600))
	producer := newClient(t, b.Address, "checkout", kgo.DisableIdempotentWrite())
	produceDespiteErrors(t, producer, "orders", 100)
	openBrowser(t, b, "incidents.mjs", "http://"+b.HTTP+"/ui/").check(t, "offlinePartition")
}
