package broker

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/quota/policy"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

// CheckFiles loads the credentials, certificates, web config and policy as startup does.
// It returns all errors joined and logs warnings. It binds no port, watches no
// file and does not touch the data directory.
func CheckFiles(cfg Config, log *zap.Logger) error {
	cfg.CredentialsAllowEmpty = false // report an invalid file even if startup tolerates it
	b := &Broker{cfg: cfg, log: log, reg: prometheus.NewRegistry()}
	var clusterErr error
	if cfg.Cluster.Enabled() {
		clusterErr = cfg.Cluster.checkFiles()
	}
	return errors.Join(checkDataDir(cfg.DataDir), clusterErr, b.openCredentials(), b.openCertificates(), b.openOAuth(), b.openWebConfig(), b.openPolicy(func(*policy.Policy) {}))
}

// checkDataDir rejects a data directory of Apache Kafka. It ignores I/O errors,
// because a configuration is often validated without access to the directory.
func checkDataDir(dir string) error {
	if err := segment.RejectKafkaDir(vfs.OS(), dir); errors.Is(err, segment.ErrKafkaDir) {
		return &BadFile{err}
	}
	return nil
}
