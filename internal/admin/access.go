package admin

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/admin/webconfig"
)

// Access says who is served unless a web config decides that. Probes always are.
type Access struct {
	// LocalOnly rejects other machines and containers, because the endpoints show what ACLs hide.
	LocalOnly bool
	// MetricsOnly gives them only /metrics, because the other endpoints list the logins and their addresses.
	// The host of a container is exempt.
	MetricsOnly bool
	// ContainerHost holds the source addresses of a container's published ports. It is empty outside one.
	ContainerHost []netip.Addr
	// Names are what the configuration calls this machine.
	Names []string
}

// localNames cannot belong to a web site. Container engines give the last two to their host.
var localNames = []string{"localhost", "host.docker.internal", "host.containers.internal"}

// admit responds and returns false if r may not be served.
func (s *Server) admit(w http.ResponseWriter, r *http.Request) bool {
	if s.o.WebConfig != nil {
		// Asked afterward, a reload could have added the password that Authorize did not require.
		decides := s.o.WebConfig.DecidesAccess()
		if ok := s.o.WebConfig.Authorize(w, r); !ok || decides {
			return ok
		}
	}
	reason := s.o.Access.whyForbidden(r)
	if reason == "" {
		return true
	}
	// A scraper shows only the status.
	if suppressed, ok := s.forbidden.Allow("", "", time.Now()); ok {
		s.log.Warn("http request rejected", zap.String("peer", r.RemoteAddr), zap.String("reason", reason),
			zap.Int("suppressed", suppressed))
	}
	writeText(w, http.StatusForbidden, reason+"\n")
	return false
}

// whyForbidden returns the cause and the remedy, or "" if r may be served.
func (a Access) whyForbidden(r *http.Request) string {
	if webconfig.IsProbe(r) {
		return ""
	}
	peer := addressOf(r.RemoteAddr)
	var local netip.Addr
	if address, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr); ok {
		local = addressOf(address.String())
	}
	fromOwnAddress := peer.IsValid() && peer == local
	// A rootless engine forwards every client of a published port from the container's own address.
	inContainer := len(a.ContainerHost) > 0
	fromContainerHost := inContainer && (fromOwnAddress || slices.Contains(a.ContainerHost, peer))
	switch {
	case peer.IsLoopback() && local.IsLoopback(): // Istio's sidecar forwards from 127.0.0.6 to the pod's address
	case a.LocalOnly && fromOwnAddress && !inContainer:
	case a.LocalOnly:
		return "a broker with authorizer.class.name serves only its own machine or container " +
			"(set http.config.file to a file with a password, or to an empty file to serve everyone)"
	case a.MetricsOnly && !fromContainerHost && !fromOwnAddress && r.URL.Path != "/metrics":
		return "a broker with logins serves only /metrics and the probes to other machines and containers " +
			"(set http.config.file to a file with a password, or to an empty file to serve everyone)"
	case !fromContainerHost && (!a.MetricsOnly || r.URL.Path == "/metrics"):
		return "" // scrapers use names that the broker cannot know
	}
	// A web page can point its own name at this machine (DNS rebinding), but cannot change the Host header.
	// With TLS, the certificate does not cover that name.
	if host := (&url.URL{Host: r.Host}).Hostname(); r.TLS == nil && !a.namesThisMachine(host) {
		return fmt.Sprintf("the host %.64q is not this machine's name (use localhost or an IP address, or set http.config.file to a file with a password)", host)
	}
	return ""
}

func addressOf(hostPort string) netip.Addr {
	address, _ := netip.ParseAddrPort(hostPort)
	return address.Addr().Unmap()
}

func (a Access) namesThisMachine(host string) bool {
	if _, err := netip.ParseAddr(host); err == nil || host == "" { // a browser always sends a host
		return true
	}
	own, _ := os.Hostname()
	short, _, _ := strings.Cut(own, ".")
	return slices.ContainsFunc(slices.Concat(localNames, a.Names, []string{own, short}), func(name string) bool {
		return strings.EqualFold(strings.TrimSuffix(name, "."), strings.TrimSuffix(host, "."))
	})
}
