package policy

import (
	"crypto/sha256"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/input/watch"
	"kaasd/internal/kafka"
)

// File is a policy file that is reloaded when it changes. It is safe for concurrent
// use.
type File struct {
	*watch.Reloader
	// Forecasts returns a further field for the audit line of each entity's quota. It may be nil. Set it before Run.
	Forecasts func(...kafka.Entity) []zap.Field

	path       string
	check      QuotaChecker
	memory     Memory
	apply      func(*Policy)
	log, audit *zap.Logger

	// Guarded by the Reloader.
	active *Policy // nil before the first version
	hash   string  // of the active content
}

// Open loads the file. It passes this and every later valid version to apply.
// A version that exceeds memory is rejected.
func Open(path string, check QuotaChecker, memory Memory, apply func(*Policy), log *zap.Logger, reg prometheus.Registerer) (*File, error) {
	f := &File{path: path, check: check, memory: memory, apply: apply, log: log.Named("policy"), audit: log.Named("audit")}
	source := watch.Source{Name: "quota policy", File: path, Load: f.load, Metrics: watch.NewMetrics(reg, "kaasd_quota_policy", "the quota policy file")}
	var err error
	if f.Reloader, err = watch.NewReloader(source, watch.DefaultOptions(), f.log); err != nil {
		return nil, err
	}
	return f, nil
}

func (f *File) load(a watch.Attempt) (changed bool, detail string, err error) {
	data, err := a.Read(f.path, MaxFileSize)
	if err != nil {
		return false, "", err
	}
	hash := fmt.Sprintf("%x", sha256.Sum256(data))
	if hash == f.hash {
		return false, "", nil
	}
	p, err := f.parse(data, a.Trigger == watch.TriggerStart)
	if err != nil {
		return false, "", err
	}
	f.apply(p)
	if f.active != nil {
		auditChanges(watch.NewAudit(f.audit, f.path), f.active, p, f.Forecasts)
	}
	f.active, f.hash = p, hash
	f.log.Info("quota policy loaded", zap.String("file", f.path), zap.String("trigger", string(a.Trigger)), zap.String("sha256", hash),
		zap.Int("quotas", p.CountQuotas()), zap.Int("pools", len(p.Pools)), zap.Int("topic_rules", len(p.Topics)))
	for _, warning := range p.Warnings() {
		f.log.Warn(warning, zap.String("file", f.path))
	}
	return true, "", nil
}

// parse rejects a file that needs too much memory. At the start, no client competes with the parser.
func (f *File) parse(data []byte, atStart bool) (*Policy, error) {
	if err := f.memory.check(f.path+": reloading the file", parsing(data)); err != nil {
		if !atStart {
			return nil, err
		}
		f.log.Warn("changes to the quota policy will require a restart", zap.Error(err))
	}
	p, err := Parse(f.path, data, f.check)
	if err != nil {
		return nil, err
	}
	what := fmt.Sprintf("%s: a policy with %d pools, %d topic rules and %d quotas", f.path, len(p.Pools), len(p.Topics), p.CountQuotas())
	return p, f.memory.check(what, f.memory.serving(p))
}

// Status returns the state of reloading and the SHA-256 of the active content.
func (f *File) Status() (status watch.Status, hash string) {
	f.Locked(func(s watch.Status) { status, hash = s, f.hash })
	return status, hash
}
