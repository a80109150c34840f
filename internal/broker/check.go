package broker

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path/filepath"

	"go.uber.org/zap"

	"kaasd/internal/config"
	"kaasd/internal/metadata"
	"kaasd/internal/metric"
	"kaasd/internal/quota/policy"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
)

// CheckFiles loads the credentials, certificates, web config, policy and tenants as startup does.
// It returns all errors joined and logs warnings. It binds no port, watches no
// file and does not touch the data directory.
func CheckFiles(cfg Config, log *zap.Logger) error {
	_, err := loadFiles(cfg, log)
	return err
}

// loadFiles is CheckFiles. Its Broker has only the files that are valid.
func loadFiles(cfg Config, log *zap.Logger) (*Broker, error) {
	cfg.CredentialsAllowEmpty = false // report an invalid file even if startup tolerates it
	b := &Broker{cfg: cfg, log: log, reg: metric.NewRegistry()}
	var clusterErr error
	if cfg.Cluster.Enabled() {
		clusterErr = checkClusterFiles(cfg.Cluster)
	}
	err := errors.Join(checkDataDir(cfg), checkStoredBeforeStart(&cfg), clusterErr, b.openCredentials(),
		b.openCertificates(), b.openOAuth(),
		b.openWebConfig(), b.openPolicy(func(p *policy.Policy) { b.policySources.file = *p }), b.openTenantFile())
	if err == nil {
		b.checkStorageLimits()
		b.warnAboutUnknownUsers(b.credentials.Snapshot())
	}
	return b, err
}

// checkStored returns an error if the settings would leave stored tenants, ACLs or quotas without effect.
func checkStored(cfg *Config, image *metadata.Image) error {
	return errors.Join(checkAuthorizer(cfg, image), checkQuotaModel(cfg, image))
}

// checkStoredBeforeStart is checkStored for a single node's data directory, which it does not change. The
// operator can thus undo an upgrade. What it cannot read is left to the check after the recovery.
func checkStoredBeforeStart(cfg *Config) error {
	acceptsAll := cfg.Access.Enabled && !cfg.HasUnchosenUserModel()
	if acceptsAll || cfg.Cluster.Enabled() || cfg.DataDir == config.InMemory {
		return nil
	}
	image, _ := metadata.PeekImage(context.Background(), cmp.Or(cfg.Storage.FS, vfs.OS()), cfg.DataDir)
	if image == nil {
		return nil
	}
	return checkStored(cfg, image)
}

// checkStorageLimits compares the limits in the files with the size of the data directory's disk.
func (b *Broker) checkStorageLimits() {
	if b.cfg.Cluster.Enabled() || b.cfg.DataDir == config.InMemory {
		return
	}
	fsys, dir := cmp.Or(b.cfg.Storage.FS, vfs.OS()), b.cfg.DataDir
	size, err := fsys.Total(dir)
	for errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) { // the first start creates it
		dir = filepath.Dir(dir)
		size, err = fsys.Total(dir)
	}
	if err != nil {
		return
	}
	var declared *stored.Set
	if b.tenantFile != nil {
		declared = b.tenantFile.Tenants()
	}
	ledger := tenant.New(b.log)
	ledger.SetPolicy(b.policySources.file.WithStored(declared).Tenants())
	ledger.SetFree(tenant.Storage, size-b.cfg.Storage.DiskReserve)
	ledger.WarnAboutStorageLimits()
}

// checkDataDir rejects a data directory of Apache Kafka, of the other mode or of another
// broker. It ignores I/O errors, because a configuration is often validated without access
// to the directory.
func checkDataDir(cfg Config) error {
	fsys, dir := cmp.Or(cfg.Storage.FS, vfs.OS()), cfg.DataDir
	if _, err := fsys.ReadDir(dir); err != nil {
		return nil
	}
	if err := segment.RejectKafkaDir(fsys, dir); errors.Is(err, segment.ErrKafkaDir) {
		return &BadFile{err}
	}
	check := rejectClusterCache
	if cfg.Cluster.Enabled() {
		check = checkCacheDir
	}
	if err := check(fsys, dir); err != nil {
		return &BadFile{err}
	}
	if err := segment.CheckProperties(segment.Options{FS: fsys, Dir: dir, NodeID: int32(cfg.NodeID), ClusterID: cfg.ClusterID}); err != nil {
		return dataDirError(err)
	}
	return nil
}
