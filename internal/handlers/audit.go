package handlers

import (
	"fmt"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

// allowLog rate-limits a log line per principal and subject, because one request can
// trigger very many. If the line is allowed, it returns the client's fields and the
// number of suppressed lines.
func (c *call) allowLog(r *limit.LogLimiter, subject func() string) (fields []zap.Field, ok bool) {
	principal := c.principal().Name
	if r.Full(principal, c.now) {
		return nil, false
	}
	suppressed, ok := r.Allow(principal, subject(), c.now)
	if !ok {
		return nil, false
	}
	return append(c.logFields(), limit.Suppressed(suppressed)), true
}

// auditRejected logs a rejected change, at most once per limit.LogInterval for each name
// and error code.
func (c *call) auditRejected(change, field string, name func() string, err error) {
	code := kafka.CodeOf(err)
	fields, ok := c.allowLog(&c.h.rejectionLog, func() string { return fmt.Sprint(change, code, kafka.TruncateName(name())) })
	if !ok {
		return
	}
	c.h.audit.Info(change, append(fields, zap.String(field, truncate(name(), maxAuditedText)),
		zap.Stringer("code", code), zap.String("error", truncate(kafka.MessageOf(err), maxAuditedText)))...)
}

// Limits on client-supplied data in the audit log: components per entity, bytes per
// name, and bytes per error message.
const (
	maxAuditedParts = 8
	maxAuditedName  = 128
	maxAuditedText  = 1024
)

// truncate cuts text to n bytes and marks the cut with "~".
func truncate(text string, n int) string {
	if len(text) > n {
		return text[:n] + "~"
	}
	return text
}
