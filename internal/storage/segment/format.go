package segment

import (
	"fmt"

	"go.uber.org/zap"

	"kaasd/internal/fatal"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// RequireFormat implements storage.Log.
func (l *Log) RequireFormat(f storage.Format) error {
	defer fatal.OnPanic()
	s := l.store
	if s.props.Load().format >= f {
		return nil
	}
	if failed := l.failed.Load(); failed != nil {
		return failed.err
	}
	if err := s.updateProperties(func(p *properties) { p.format = max(p.format, f) }); err != nil {
		return kafka.Hide(kafka.KafkaStorageError, err)
	}
	s.log.Info("raised the data directory format; older releases can no longer open it", zap.Int32("version", int32(f)))
	return nil
}

// updateProperties durably applies change to meta.properties.
func (s *Store) updateProperties(change func(*properties)) error {
	s.propsMu.Lock()
	defer s.propsMu.Unlock()
	p := *s.props.Load()
	if change(&p); p == *s.props.Load() {
		return nil
	}
	err := p.write(s.o.FS, s.o.Dir)
	if err == nil {
		err = s.o.FS.SyncDir(s.o.Dir)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", propertiesFile, err)
	}
	s.props.Store(&p)
	return nil
}
