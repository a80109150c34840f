package admin

import (
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
	"go.uber.org/zap"

	"kaasd/internal/limit"
	"kaasd/internal/metric"
)

// metrics returns the handler of /metrics. If a collector fails or panics, it
// logs the error and serves the remaining metrics. Scrapes have a gate of their own,
// so that no listing delays them.
func (s *Server) metrics() http.HandlerFunc {
	var limiter limit.LogLimiter
	scrapers := newScrapers()
	return newScrapeGate(s.o.responseBudget()).handler(newBuilder(), func(r *http.Request) reply {
		families, err := scrapers.gather(s.deps.Metrics, r)
		if err != nil {
			if n, ok := limiter.Allow("", "", time.Now()); ok {
				s.log.Error("some metrics could not be collected", zap.Error(err), limit.Suppressed(n))
			}
		}
		gathered := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) { return families, err })
		options := promhttp.HandlerOpts{EnableOpenMetrics: true, ErrorHandling: promhttp.ContinueOnError}
		return reply{
			bytes: func(int64) (bytes int64) {
				for _, f := range families {
					bytes += int64(len(f.Metric)) * metric.SeriesBytes
				}
				return bytes
			},
			write: func(w http.ResponseWriter) { promhttp.HandlerFor(gathered, options).ServeHTTP(w, r) },
		}
	})
}
