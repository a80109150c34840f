package server

import (
	"crypto/tls"
	"net"
	"net/netip"
	"slices"
	"strings"

	"go.uber.org/zap"
)

// current returns a listener with its present advertised address.
func (s *Server) current(a *acceptor) Listener {
	if s.options.Advertise == nil {
		return a.Listener
	}
	return s.options.Advertise(a.Listener)
}

// advertise selects the host to advertise on a connection. config is nil without TLS.
func (s *Server) advertise(c *Conn, config *tls.Config) {
	l, local, remote := &c.Listener, ipOf(c.Local), ipOf(c.Remote)
	switch {
	case l.Pinned:
	case config != nil && coversHost(config, c.TLS.ServerName):
		l.Host = c.TLS.ServerName
	case !l.PerConnection || !local.IsValid():
	case local.IsLoopback() && config != nil && !coversHost(config, local.String()):
		l.Host = "localhost" // Java sends no SNI for this name
	case local.IsLoopback() || len(s.options.ContainerHost) == 0:
		l.Host = local.String()
	default:
		l.Host = local.String()
		// Rootless runtimes forward a published port from the container's own address.
		if remote == local || slices.Contains(s.options.ContainerHost, remote) {
			l.Host = "localhost"
		}
		s.advertiseHint.Do(func() {
			s.log.Info("advertising an address derived from the connection; "+
				"set --advertised-listeners if the port is published under another number or clients are behind address translation",
				zap.String("listener", l.Name), zap.Stringer("peer", c.Remote), zap.String("advertised", l.Advertised()))
		})
	}
}

// IsLocal reports whether the client is on the broker's own machine or in its container, as far as the broker can tell.
//
// A loopback peer does not suffice. Istio's sidecar connects from 127.0.0.6 to the pod's address. A proxy beside the
// broker connects over loopback, but its clients can use the broker only if the listener advertises that proxy.
func (c Conn) IsLocal() bool {
	return ipOf(c.Remote).IsLoopback() && ipOf(c.Local).IsLoopback() && IsLoopbackHost(c.Listener.Host)
}

// IsLoopbackHost reports whether host is localhost or a loopback address.
func IsLoopbackHost(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}

func ipOf(addr net.Addr) netip.Addr {
	tcp, _ := addr.(*net.TCPAddr)
	return tcp.AddrPort().Addr().Unmap().WithZone("")
}
