package admin

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/metric"
)

var youngDesc = metric.NewDesc("young_total", "A counter.")

// youngCounter is a series at 7 that begins at the first scrape after since was cleared.
type youngCounter struct{ since time.Time }

func (*youngCounter) Descs() []*metric.Desc { return []*metric.Desc{youngDesc} }

func (c *youngCounter) Gather(t *metric.Table) {
	if c.since.IsZero() {
		c.since = time.Now()
	}
	t.CounterSince(c.since, youngDesc, 7)
}

func TestEachScraperGetsOneZero(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		counter, reg, s := &youngCounter{}, metric.NewRegistry(), newScrapers()
		reg.MustRegister(metric.Collector(counter))
		expect := func(what, host string, want float64) {
			t.Helper()
			time.Sleep(time.Millisecond)
			families, err := s.gather(reg, &http.Request{RemoteAddr: host + ":1", Header: http.Header{scraperHeader: {"10"}}})
			if got := families[0].Metric[0].Counter.GetValue(); got != want || err != nil {
				t.Errorf("%s by %s: got %g and %v, want %g", what, host, got, err, want)
			}
		}
		expect("the first scrape after the start", "a", 0)
		expect("the second", "a", 7)
		expect("the first scrape after the start", "b", 0)

		time.Sleep(2 * time.Minute)
		counter.since = time.Time{}
		expect("a new series", "a", 0)
		time.Sleep(time.Minute)
		expect("a series that began during a long pause", "b", 7)
		expect("the first scrape of an old broker", "c", 7)

		for i := range 2 * maxScrapers {
			expect("one of many", fmt.Sprint("host", i), 7)
		}
		if len(s.last) != maxScrapers {
			t.Errorf("got %d scrapers, want %d", len(s.last), maxScrapers)
		}
	})
}
