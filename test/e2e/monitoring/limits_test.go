//go:build e2e

package monitoring

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// write produces records of one size as a producer that then exits. It returns the first error.
func (s *site) write(user, topic string, records, size int) error {
	client := s.connect(user, "writer")
	defer client.Close()
	for range records {
		if err := client.ProduceSync(s.t.Context(), &kgo.Record{Topic: topic, Value: make([]byte, size)}).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

func TestUIOfStorageLimits(t *testing.T) {
	t.Parallel()
	const policy = "{version: 1, pools: [{name: etl, users: [etl], mode: observe, max_storage: 1MiB}]}"
	s := openSite(t, "limits.mjs", 0, []string{"shop", "etl", "logs"}, "--quota-policy-file", writeFile(t, t.TempDir(), "policy.yaml", policy))
	s.StoreNamespace(t, "logs", "users=logs", "max_storage=4MiB")
	if err := s.write("logs", "events", 5, 900<<10); !errors.Is(err, kerr.PolicyViolation) {
		t.Fatalf("the fifth record: got %v, want POLICY_VIOLATION", err)
	}

	s.StoreNamespace(t, "shop", "users=shop", "mode=observe", "max_storage=1MiB")
	s.kaasd("acl add --user etl --producer --topic rows")
	must(t, s.write("shop", "events", 6, 512<<10))
	must(t, s.write("etl", "rows", 6, 512<<10))
	s.check(t, "observedLimits", "fullAfterItsProducerHasLeft", "readableColors", "remedyAfterItsProducerHasLeft")
	must(t, s.write("logs", "events", 1, 900<<10))
}

func TestUIOfTenantFile(t *testing.T) {
	t.Parallel()
	const tenants = "{version: 2, tenants: [{name: shop, admins: [shop], namespace: true, produce: 8KiB, fetch: 1MiB, max_partitions: 3}]}"
	s := openSite(t, "limits.mjs", 0, []string{"shop"}, "--tenants-file", writeFile(t, t.TempDir(), "tenants.yaml", tenants))
	s.kaasd("tenant set shop --fetch 2MiB")
	deployer := kadm.NewClient(s.connect("shop", "deployer"))
	_, err := deployer.CreateTopic(t.Context(), 3, 1, nil, "events")
	must(t, err)
	s.repeat(func() *kgo.Client { return s.connect("shop", "deployer") }, func(ctx context.Context, c *kgo.Client) error {
		_, err := kadm.NewClient(c).CreateTopic(ctx, 1, 1, nil, "more")
		return err
	})
	s.check(t, "limitsFromFile", "backAfterDetail")
}
