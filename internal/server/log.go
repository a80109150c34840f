package server

import (
	"net/netip"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

// logLimited logs a message at most once per host and limit.LogInterval.
func (s *Server) logLimited(level zapcore.Level, message, host string, fields ...zap.Field) {
	if suppressed, ok := s.logLimiter.Allow(message+" "+logGroup(host), host, time.Now()); ok {
		s.log.Log(level, message, append(fields, limit.Suppressed(suppressed))...)
	}
}

// logGroup returns the rate limiting group of a host. The hosts of an IPv6 /64
// share one group.
func logGroup(host string) string {
	addr, err := netip.ParseAddr(host)
	if err != nil {
		return host
	}
	return kafka.Network(addr).String()
}
