package topicapi_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/topicapi"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/storagetest"
)

// wantTrims checks the lines about DeleteRecords since the last call.
func wantTrims(t *testing.T, r *Fixture, want ...string) {
	t.Helper()
	var got []string
	for _, line := range r.Lines.TakeAll() {
		if f := line.ContextMap(); f["offsets"] != nil {
			got = append(got, fmt.Sprintf("%s: %v %v, %v in %v", line.Message, f["principal"], f["topic"], f["offsets"], f["requests"]))
		}
	}
	slices.Sort(got)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("log lines (-want +got):\n%s", diff)
	}
}

func TestFirstTrimIsLoggedAtOnceAndLaterOnesAreSummed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t, func(s *Setup) { s.Credentials = ACLUsers })
		ctx, stop := context.WithCancel(t.Context())
		stopped := make(chan error, 1)
		go func() { stopped <- r.Topics.LogTrims(ctx) }()
		alice, anonymous := r.ConnectAs("alice"), r.Connect(PlainListener)
		for _, topic := range []string{"events", "orders"} {
			alice.Produce(13, "", r.Topic(topic, 1).ID, Batch(slices.Repeat([]string{"a"}, 20)...))
		}
		alice.DeleteRecords("orders", 0)
		alice.DeleteRecords("orders", 21)
		wantTrims(t, r)

		for _, offset := range []int64{2, 3, 3, 1, 7} {
			alice.DeleteRecords("orders", offset)
		}
		alice.DeleteRecords("events", -1)
		anonymous.DeleteRecords("orders", 8)
		wantTrims(t, r, "records deleted: User:ANONYMOUS orders, 1 in 1",
			"records deleted: User:alice events, 20 in 1", "records deleted: User:alice orders, 2 in 1")
		time.Sleep(topicapi.TrimLogInterval + time.Second)
		wantTrims(t, r, "records deleted: User:alice orders, 5 in 2")

		anonymous.DeleteRecords("orders", 10)
		alice.DeleteRecords("orders", -1)
		wantTrims(t, r, "records deleted: User:ANONYMOUS orders, 2 in 1")
		stop()
		<-stopped
		wantTrims(t, r, "records deleted: User:alice orders, 10 in 1")
	})
}

func TestNoFirstTrimIsDropped(t *testing.T) {
	r := NewFixture(t)
	const topics = topicapi.MaxTrimSubjects + 10
	for range topics {
		r.Topics.LogTrim(NewTopicID())
	}
	if lines := r.Lines.FilterMessage("records deleted").Len(); lines != topics || r.Topics.TrimSubjects() != topicapi.MaxTrimSubjects {
		t.Errorf("got %d lines and %d subjects, want %d and %d", lines, r.Topics.TrimSubjects(), topics, topicapi.MaxTrimSubjects)
	}
}

func TestTrimThatTimesOutIsLogged(t *testing.T) {
	WithRemote(t, storagetest.Fault{}, func(t *testing.T, r *Fixture, _ *FakeRemote) {
		p := r.Connect(PlainListener)
		p.Produce(12, "t", kafka.TopicID{}, Batch("a", "b"))
		p.DeleteRecords("t", -1)
		wantTrims(t, r, "deletion of records timed out, and may still complete: User:ANONYMOUS t, 2 in 1")
	})
}
