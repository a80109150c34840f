package admin

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestHistoryHasTopicRatesAndGroupLags(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		received := map[string]int64{"orders": 500, "recreated": 900}
		d := Deps{Groups: func() []Group { return []Group{{Name: "idle"}, {Name: "late", Lag: 7}} }}
		d.Topics = func() []Topic {
			return []Topic{
				{Name: "uncounted"},
				{Name: "recreated", ReceivedBytes: new(received["recreated"]), SentBytes: new(int64(0))},
				{Name: "orders", ReceivedBytes: new(received["orders"]), SentBytes: new(2 * received["orders"])},
			}
		}
		var l listingSampler
		l.sample(&d, time.Now())
		time.Sleep(historyInterval)
		received = map[string]int64{"orders": 550, "recreated": 1}
		topics, groups := l.sample(&d, time.Now())
		if diff := cmp.Diff([]Rates{{Topic: "orders", Produce: 10, Fetch: 20}}, topics); diff != "" {
			t.Error(diff)
		}
		if diff := cmp.Diff([]GroupLag{{"late", 7}, {"idle", 0}}, groups); diff != "" {
			t.Error(diff)
		}
	})
}

func TestSlowListingIsSampledLessOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		listings := 0
		d := Deps{Topics: func() []Topic { return nil }}
		d.Groups = func() []Group {
			listings++
			time.Sleep(time.Second)
			return []Group{{Name: "g"}}
		}
		var l listingSampler
		for range 60 {
			if _, groups := l.sample(&d, time.Now()); len(groups) != 1 {
				t.Fatalf("got %v, want the latest listing", groups)
			}
			time.Sleep(historyInterval)
		}
		if listings != 2 {
			t.Errorf("got %d listings in five minutes, want 2", listings)
		}
	})
}

func TestHistoryBoundsSeriesAndNames(t *testing.T) {
	series := []Rates{{User: strings.Repeat("x", historyNameBytes+1)}}
	for i := range 2 * historySeries {
		series = append(series, Rates{User: fmt.Sprint(i)})
	}
	if diff := cmp.Diff(series[1:1+historySeries], boundedList(series, Rates.nameBytes)); diff != "" {
		t.Error(diff)
	}
}
