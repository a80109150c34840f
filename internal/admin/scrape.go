package admin

import (
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
	"go.uber.org/zap"

	"kaasd/internal/limit"
)

// metrics returns the handler of /metrics. If a collector fails or panics, it
// logs the error and serves the remaining metrics.
func (s *Server) metrics() http.HandlerFunc {
	var limiter limit.LogLimiter
	gather := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := s.deps.Metrics.Gather()
		if err != nil {
			if n, ok := limiter.Allow("", "", time.Now()); ok {
				s.log.Error("some metrics could not be collected", zap.Error(err), limit.Suppressed(n))
			}
		}
		return families, err
	})
	return promhttp.HandlerFor(gather, promhttp.HandlerOpts{EnableOpenMetrics: true, ErrorHandling: promhttp.ContinueOnError}).ServeHTTP
}
