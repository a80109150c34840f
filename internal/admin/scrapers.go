package admin

import (
	"maps"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"kaasd/internal/metric"
)

const (
	// Prometheus and its relatives send scraperHeader. A person who reads /metrics only once needs the counts at once.
	scraperHeader = "X-Prometheus-Scrape-Timeout-Seconds"
	// After maxScrapeGap, a new series may hold the counts of a long time, which would look like one burst if it
	// began at 0. The longest usual scrape interval is two minutes.
	maxScrapeGap = 150 * time.Second
	maxScrapers  = 64
)

// scrapers remembers when each Prometheus last scraped, so that a new series begins at 0 for each of them.
type scrapers struct {
	started time.Time // stands for the last scrape of one that is not known

	mu   sync.Mutex
	last map[string]time.Time // by host
}

func newScrapers() *scrapers { return &scrapers{started: time.Now(), last: map[string]time.Time{}} }

func (s *scrapers) gather(g prometheus.Gatherer, r *http.Request) ([]*dto.MetricFamily, error) {
	registry, ok := g.(*metric.Registry)
	if !ok || r.Header.Get(scraperHeader) == "" {
		return g.Gather()
	}
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	last, tracked := s.lastScrape(host)
	if !tracked {
		return g.Gather()
	}
	defer s.record(host)
	return registry.GatherAfter(last)
}

// lastScrape returns the zero time if host has not scraped lately, and false if the table of scrapers is full.
func (s *scrapers) lastScrape(host string) (last time.Time, tracked bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.last, func(_ string, at time.Time) bool { return time.Since(at) > maxScrapeGap })
	last, found := s.last[host]
	if !found && time.Since(s.started) <= maxScrapeGap {
		last = s.started
	}
	return last, found || len(s.last) < maxScrapers
}

func (s *scrapers) record(host string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last[host] = time.Now()
}
