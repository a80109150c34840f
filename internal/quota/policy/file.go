package policy

import (
	"crypto/sha256"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/watch"
)

// File is a policy file that is reloaded when it changes. It is safe for concurrent
// use.
type File struct {
	*watch.Reloader
	path  string
	check QuotaChecker
	apply func(*Policy)
	log   *zap.Logger
	hash  string // of the active content; guarded by the Reloader
}

// Open loads the file. It passes this and every later valid version to apply.
func Open(path string, check QuotaChecker, apply func(*Policy), log *zap.Logger, reg prometheus.Registerer) (*File, error) {
	f := &File{path: path, check: check, apply: apply, log: log.Named("policy")}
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
	p, err := Parse(f.path, data, f.check)
	if err != nil {
		return false, "", err
	}
	f.apply(p)
	f.hash = hash
	f.log.Info("quota policy loaded", zap.String("file", f.path), zap.String("trigger", string(a.Trigger)), zap.String("sha256", hash),
		zap.Int("quotas", len(p.Quotas)), zap.Int("pools", len(p.Pools)), zap.Int("topic_rules", len(p.Topics)))
	for _, warning := range p.Warnings() {
		f.log.Warn(warning, zap.String("file", f.path))
	}
	return true, "", nil
}

// Status returns the state of reloading and the SHA-256 of the active content.
func (f *File) Status() (status watch.Status, hash string) {
	f.Locked(func(s watch.Status) { status, hash = s, f.hash })
	return status, hash
}
