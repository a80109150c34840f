package handlers

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/handlers/topicapi"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/storagetest"
)

// wantTrims checks the lines about DeleteRecords since the last call.
func wantTrims(t *testing.T, r *fixture, want ...string) {
	t.Helper()
	var got []string
	for _, line := range r.lines.TakeAll() {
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
		r := newFixture(t, func(s *setup) { s.credentials = aclUsers })
		ctx, stop := context.WithCancel(t.Context())
		stopped := make(chan error, 1)
		go func() { stopped <- r.Topics.LogTrims(ctx) }()
		alice, anonymous := r.connectAs("alice"), r.connect(plainListener)
		for _, topic := range []string{"events", "orders"} {
			alice.produce(13, "", r.topic(topic, 1).ID, batch(slices.Repeat([]string{"a"}, 20)...))
		}
		alice.deleteRecords("orders", 0)
		alice.deleteRecords("orders", 21)
		wantTrims(t, r)

		for _, offset := range []int64{2, 3, 3, 1, 7} {
			alice.deleteRecords("orders", offset)
		}
		alice.deleteRecords("events", -1)
		anonymous.deleteRecords("orders", 8)
		wantTrims(t, r, "records deleted: User:ANONYMOUS orders, 1 in 1",
			"records deleted: User:alice events, 20 in 1", "records deleted: User:alice orders, 2 in 1")
		time.Sleep(topicapi.TrimLogInterval + time.Second)
		wantTrims(t, r, "records deleted: User:alice orders, 5 in 2")

		anonymous.deleteRecords("orders", 10)
		alice.deleteRecords("orders", -1)
		wantTrims(t, r, "records deleted: User:ANONYMOUS orders, 2 in 1")
		stop()
		<-stopped
		wantTrims(t, r, "records deleted: User:alice orders, 10 in 1")
	})
}

func TestNoFirstTrimIsDropped(t *testing.T) {
	r := newFixture(t)
	const topics = topicapi.MaxTrimSubjects + 10
	for range topics {
		r.Topics.Trims.Add(topicapi.TrimSubject{Message: "records deleted", Principal: kafka.Anonymous, Topic: newTopicID()}, 1, nil)
	}
	if lines := r.lines.FilterMessage("records deleted").Len(); lines != topics || len(r.Topics.Trims.Pending) != topicapi.MaxTrimSubjects {
		t.Errorf("got %d lines and %d subjects, want %d and %d", lines, len(r.Topics.Trims.Pending), topics, topicapi.MaxTrimSubjects)
	}
}

func TestTrimThatTimesOutIsLogged(t *testing.T) {
	withRemote(t, storagetest.Fault{}, func(t *testing.T, r *fixture, _ *fakeRemote) {
		p := r.connect(plainListener)
		p.produce(12, "t", kafka.TopicID{}, batch("a", "b"))
		p.deleteRecords("t", -1)
		wantTrims(t, r, "deletion of records timed out, and may still complete: User:ANONYMOUS t, 2 in 1")
	})
}
