//go:build e2e

package monitoring

import (
	"fmt"
	"slices"
	"testing"

	"github.com/prometheus/common/model"

	"kaasd/test/harness"
)

// prometheus is a Prometheus server that scrapes one broker every second.
type prometheus struct{ *harness.Prometheus }

func startPrometheus(t *testing.T, b *harness.Broker) *prometheus {
	t.Helper()
	return &prometheus{harness.RunPrometheus(t, b.HTTP)}
}

// await waits until expr has a sample between low and high.
func (p *prometheus) await(t *testing.T, expr string, low, high model.SampleValue) {
	t.Helper()
	p.awaitSample(t, expr, fmt.Sprintf("a value from %g to %g", low, high), func(s *model.Sample) bool { return low <= s.Value && s.Value <= high })
}

func (p *prometheus) awaitSample(t *testing.T, expr, want string, matches func(*model.Sample) bool) {
	t.Helper()
	var result model.Vector
	var queryErr error
	err := p.WaitUntil(func() bool {
		result, queryErr = p.Query(expr)
		return slices.ContainsFunc(result, matches)
	})
	if err != nil {
		t.Fatalf("%s: got [%v] and error %v, want %s\n%v", expr, result, queryErr, want, err)
	}
}
