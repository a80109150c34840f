package watch

import "go.uber.org/zap"

// MaxAuditLines bounds the changes that are logged for one reload.
const MaxAuditLines = 200

// Audit logs the changes between two versions of a file.
type Audit struct {
	log     *zap.Logger
	changes int
}

// NewAudit returns an Audit for one reload of file. The caller must call Close.
func NewAudit(log *zap.Logger, file string) *Audit {
	return &Audit{log: log.With(zap.String("file", file))}
}

// Log logs one change, unless MaxAuditLines have been logged.
func (a *Audit) Log(message string, fields ...zap.Field) {
	a.changes++
	if a.changes <= MaxAuditLines {
		a.log.Info(message, fields...)
	}
}

// Close logs the number of changes that Log has omitted.
func (a *Audit) Close() {
	if a.changes > MaxAuditLines {
		a.log.Info("further changes are not listed", zap.Int("changes", a.changes), zap.Int("suppressed", a.changes-MaxAuditLines))
	}
}
