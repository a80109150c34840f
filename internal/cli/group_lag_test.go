package cli

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/cli/client"
)

func TestDeletedRecordsAreShownBesideEveryLag(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	shop := b.createTenant("shop", "--namespace")
	shop.fallBehind("orders", client.Group{Name: "billing"})
	shop.fallBehind("jobs", client.Group{Name: "workers", Type: "share"})
	shop.must("topic trim orders --to 1 --yes")
	shop.must("topic trim jobs --to 1 --partition 1 --yes")
	page := func(path string) func() string {
		return func() string {
			resp, err := http.Get("http://" + strings.TrimPrefix(b.http, "http://") + path)
			b.check(err)
			defer resp.Body.Close()
			body, err := io.ReadAll(resp.Body)
			b.check(err)
			return string(body)
		}
	}
	for _, scrape := range []func() string{shop.export(), page("/metrics")} {
		awaitText(t, scrape, `group_lag{.*billing.*} 0$`, `group_deleted_unread_records{.*billing.*} 2$`,
			`group_lag{.*workers.*} 1$`, `group_deleted_unread_records{.*workers.*} 1$`)
	}
	awaitText(t, page("/v1/groups"), `orders",\s*"lag": ?0,\s*"deleted_unread": ?2`)
	shop.want("group describe billing", "omits up to 2 records")
}

// afterOffsetFetch runs before the client sees an OffsetFetch response.
type afterOffsetFetch func()

func (f afterOffsetFetch) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.OffsetFetch.Int16() {
		f()
	}
}

func TestRecordsDeletedAfterTheirCommitAreNoLoss(t *testing.T) {
	t.Parallel()
	b := startWithGroups(t)
	commitAndTrim := afterOffsetFetch(sync.OnceFunc(func() {
		b.must("group reset g --to 4 --yes")
		b.must("topic trim t --to 4 --yes")
	}))
	_, deleted, err := b.connect(kgo.WithHooks(commitAndTrim)).Lags(t.Context())
	b.check(err)
	for group, want := range map[string]int64{"g": 0, "h": 6} {
		if got, ok := deleted[client.GroupTopic{Group: group, Topic: "t"}]; !ok || got != want {
			t.Errorf("got %v, want %d for %s", deleted, want, group)
		}
	}
}
