package broker

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

// CheckFiles reads the files that a start with the configuration reads, as it does:
// the credentials, the certificates with their keys and authorities, and what stands
// before the pages with the files that it names. What is wrong with any of them is a
// BadFile, all joined; what a start would warn of goes to the log. Nothing is bound,
// made or watched, and the data directory is only checked for being Apache Kafka's.
func CheckFiles(cfg Config, log *zap.Logger) error {
	b := &Broker{cfg: cfg, log: log, reg: prometheus.NewRegistry()}
	return errors.Join(checkDataDir(cfg.DataDir), b.openCredentials(), b.openCertificates(), b.openGate())
}

// checkDataDir rejects a data directory of Apache Kafka. It ignores I/O errors,
// because a configuration is often validated without access to the directory.
func checkDataDir(dir string) error {
	if err := segment.RejectKafkaDir(vfs.OS(), dir); errors.Is(err, segment.ErrKafkaDir) {
		return &BadFile{err}
	}
	return nil
}
