package certificate

import (
	"context"
	"crypto/tls"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/input/watch"
)

// Options configures a Store. Changes require a restart.
type Options struct {
	Files
	MinVersion uint16 // tls.VersionTLS12 (default) or tls.VersionTLS13 (tls.min.version)
	MaxVersion uint16 // 0 allows the newest version (ssl.enabled.protocols)
	Watch      watch.Options
}

// DefaultOptions returns the broker's defaults, without files.
func DefaultOptions() Options {
	return Options{MinVersion: tls.VersionTLS12, Watch: watch.DefaultOptions()}
}

// Store holds the active key pairs and client CAs. It is safe for concurrent use.
type Store struct {
	options  Options
	log      *zap.Logger
	metrics  *metrics
	reloader *watch.Reloader
	current  atomic.Pointer[set]
}

// Status describes the active certificates and the last reload.
type Status struct {
	watch.Status
	NotAfter time.Time // the earliest expiry
}

// Open loads the files, and fails if they are invalid.
func Open(o Options, log *zap.Logger, reg prometheus.Registerer) (*Store, error) {
	s := &Store{options: o, log: log.Named("certificate"), metrics: newMetrics(reg)}
	var err error
	s.reloader, err = watch.NewReloader(watch.Source{Name: "certificates", Metrics: s.metrics.reloads, Load: s.load}, o.Watch, s.log)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// Run reloads changed files until ctx ends.
func (s *Store) Run(ctx context.Context) error { return s.reloader.Run(ctx) }

// Reload reads the files and applies them if they are valid.
func (s *Store) Reload(t watch.Trigger) watch.Result { return s.reloader.Reload(t) }

// Status returns the current status.
func (s *Store) Status() (status Status) {
	s.reloader.Locked(func(r watch.Status) { status = Status{r, s.current.Load().notAfter()} })
	return status
}

// Source provides the TLS configuration for one ClientAuth policy.
type Source struct {
	store *Store
	auth  ClientAuth
}

// For returns the Source for a policy. Policies other than None require client CAs.
func (s *Store) For(auth ClientAuth) Source { return Source{s, auth} }

// Config returns the active configuration, which must not be modified.
func (s Source) Config() *tls.Config { return s.store.current.Load().configs[s.auth] }

func (s *Store) load(a watch.Attempt) (changed bool, detail string, err error) {
	files, err := s.options.read(a.Read)
	if err != nil {
		return false, "", err
	}
	active := s.current.Load()
	if active != nil && active.sum == s.options.sum(files) {
		return false, "valid until " + formatTime(active.notAfter()), nil
	}
	next, err := parse(s.options.Files, files, s.options.MinVersion, s.options.MaxVersion)
	if err == nil && active != nil {
		err = next.checkValidity(active, a.Now)
	}
	if err != nil {
		return false, "", err
	}
	s.apply(a, next)
	return true, "valid until " + formatTime(next.notAfter()), nil
}

func (s *Store) apply(a watch.Attempt, next *set) {
	next.loaded = a.Now
	s.current.Store(next)
	for file, t := range next.expiries() {
		s.metrics.notAfter.WithLabelValues(file).Set(float64(t.Unix()))
	}
	next.logProblems(s.log, a.Now)
	message := "certificates reloaded"
	if a.Trigger == watch.TriggerStart {
		message = "certificates loaded"
	}
	for _, p := range next.pairs {
		s.log.Info(message, zap.String("trigger", string(a.Trigger)), zap.String("file", p.origin.name()),
			zap.String("serial", p.TLS.Leaf.SerialNumber.Text(16)), zap.Strings("names", p.TLS.Leaf.DNSNames),
			zap.Time("not_after", p.NotAfter.UTC()), zap.Int("client_authorities", next.clientCAs.Count()))
	}
}
