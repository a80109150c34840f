package policy

import (
	"crypto/sha256"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/input/textfile"
	"kaasd/internal/input/watch"
)

// File is a policy file that is reloaded when it changes. It is safe for concurrent
// use.
type File struct {
	*watch.Reloader
	path  string
	check QuotaChecker
	// reloadMemory is the budget in bytes for parsing a new version; 0 is unlimited.
	reloadMemory int64
	apply        func(*Policy)
	log, audit   *zap.Logger

	// Guarded by the Reloader.
	active *Policy // nil before the first version
	hash   string  // of the active content
}

// Open loads the file. It passes this and every later valid version to apply. A later
// version is rejected if parsing it would take more than half of a non-zero memoryLimit.
func Open(path string, check QuotaChecker, memoryLimit int64, apply func(*Policy), log *zap.Logger, reg prometheus.Registerer) (*File, error) {
	f := &File{path: path, check: check, reloadMemory: memoryLimit / 2, apply: apply, log: log.Named("policy"), audit: log.Named("audit")}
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
	if err := f.checkMemory(data); err != nil {
		if a.Trigger != watch.TriggerStart {
			return false, "", err
		}
		f.log.Warn("changes to the quota policy will require a restart", zap.Error(err))
	}
	p, err := Parse(f.path, data, f.check)
	if err != nil {
		return false, "", err
	}
	f.apply(p)
	if f.active != nil {
		auditChanges(watch.NewAudit(f.audit, f.path), f.active, p)
	}
	f.active, f.hash = p, hash
	f.log.Info("quota policy loaded", zap.String("file", f.path), zap.String("trigger", string(a.Trigger)), zap.String("sha256", hash),
		zap.Int("quotas", len(p.Quotas)), zap.Int("pools", len(p.Pools)), zap.Int("topic_rules", len(p.Topics)))
	for _, warning := range p.Warnings() {
		f.log.Warn(warning, zap.String("file", f.path))
	}
	return true, "", nil
}

func (f *File) checkMemory(data []byte) error {
	needed := int64(textfile.CountYAMLValues(data)) * textfile.YAMLValueBytes
	if f.reloadMemory == 0 || needed <= f.reloadMemory {
		return nil
	}
	return fmt.Errorf("%s: reloading the file needs about %d MiB, more than half of memory.limit (shorten the file, or raise memory.limit and restart)",
		f.path, needed>>20)
}

// Status returns the state of reloading and the SHA-256 of the active content.
func (f *File) Status() (status watch.Status, hash string) {
	f.Locked(func(s watch.Status) { status, hash = s, f.hash })
	return status, hash
}
