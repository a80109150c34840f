package handlers

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/topicapi"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

func TestAutoCreationWithholdsOnlyRecentlyDeletedTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFixture(t)
		defer r.stop()
		for _, name := range []string{"checked", "consumed", "old"} {
			r.commit(metadata.TopicDeleted{ID: r.topic(name, 3).ID})
		}
		expect := func(p *peer, names []string, want ...string) {
			t.Helper()
			var resp message.MetadataResponse
			p.get(kafka.KeyMetadata, 9, &message.MetadataRequest{Topics: named(names...), AllowAutoTopicCreation: true}, &resp)
			if diff := cmp.Diff(want, topicLines(&resp)); diff != "" {
				t.Errorf("topics (-want +got):\n%s", diff)
			}
		}
		admin, leader := r.connect(plainListener), r.connect(plainListener)
		expect(admin, []string{"checked", "new"}, "checked 3 0", "new 0 1")
		expect(admin, []string{"checked"}, "checked 0 1")
		leader.newMember(5, joinRequest("g", ""))
		expect(leader, []string{"consumed"}, "consumed 0 1")
		time.Sleep(topicapi.RecentDeletionTime)
		expect(admin, []string{"old"}, "old 0 1")
	})
}
