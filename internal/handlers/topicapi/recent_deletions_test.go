package topicapi_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/topicapi"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

func TestAutoCreationWithholdsOnlyRecentlyDeletedTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t)
		defer r.Stop()
		for _, name := range []string{"checked", "consumed", "old"} {
			r.Commit(metadata.TopicDeleted{ID: r.Topic(name, 3).ID})
		}
		expect := func(p *Peer, names []string, want ...string) {
			t.Helper()
			var resp message.MetadataResponse
			p.Get(kafka.KeyMetadata, 9, &message.MetadataRequest{Topics: Named(names...), AllowAutoTopicCreation: true}, &resp)
			if diff := cmp.Diff(want, topicLines(&resp)); diff != "" {
				t.Errorf("topics (-want +got):\n%s", diff)
			}
		}
		admin, leader := r.Connect(PlainListener), r.Connect(PlainListener)
		expect(admin, []string{"checked", "new"}, "checked 3 0", "new 0 1")
		expect(admin, []string{"checked"}, "checked 0 1")
		leader.NewMember(5, JoinRequest("g", ""))
		expect(leader, []string{"consumed"}, "consumed 0 1")
		time.Sleep(topicapi.RecentDeletionTime)
		expect(admin, []string{"old"}, "old 0 1")
	})
}
