package cli

import (
	"cmp"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker"
	"kaasd/internal/config"
)

func TestDescribeAndTopSuggestTheSameCommand(t *testing.T) {
	t.Parallel()
	const hashed = "0f8fad5b-d9cb-469f-a165-70867728950e-etl"
	for _, c := range []struct {
		name      string
		userModel bool
		busyID    string
		quietUser string
		want      string
	}{
		{"application", false, "checkout-1", "shop", "--user shop --client-id-prefix checkout- produce=8KiB"},
		{"client ID", false, hashed, "shop", "--user shop --client-id " + hashed + " produce=8KiB"},
		{"one user", true, "checkout-1", "shop", "none"},
		{"two users", true, "checkout-1", "shop.b", "--user shop produce=8KiB"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			b := startShared(t, func(cfg *broker.Config) {
				if c.userModel {
					cfg.Quota.Model = config.UserModel
				}
			})
			shop := b.createTenant("shop", "--produce 15KiB")
			shop.addUser("shop.b")
			shop.must("topic create shop.t")
			quiet := b.as(c.quietUser).connect(kgo.ClientID("cart"))
			busy := shop.connect(kgo.ClientID(c.busyID), kgo.ProducerBatchCompression(kgo.NoCompression()))
			suggestion := regexp.MustCompile(`(?i)to limit it:\s+kaasd quota set (.*)|$`)
			flags := func(out string) string { return cmp.Or(suggestion.FindStringSubmatch(out)[1], "none") }
			for deadline := time.Now().Add(time.Minute); ; time.Sleep(500 * time.Millisecond) {
				quiet.Client.Produce(t.Context(), &kgo.Record{Topic: "shop.t"}, nil)
				busy.Client.Produce(t.Context(), &kgo.Record{Topic: "shop.t", Value: make([]byte, 30<<10)}, nil)
				described := b.must("tenant describe shop")
				_, top, _ := runWithInput("", nil, "quota", "top", "--once", "--http", "http://"+b.http)
				isMeasured := strings.Contains(described, "uses most of") && strings.Contains(described, "cart")
				if isMeasured && flags(described) == c.want && flags(top) == c.want {
					break
				}
				if time.Now().After(deadline) {
					t.Fatalf("want the suggestion %s in both:\n%s\n%s", c.want, described, top)
				}
			}
			if c.want != "none" {
				shop.must("quota set " + c.want)
			}
		})
	}
}
