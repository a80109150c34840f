package config

import (
	"fmt"
	"net"

	"kaasd/internal/admin"
)

// HTTPAccess returns who may use the HTTP endpoints without http.config.file.
func (c Broker) HTTPAccess() admin.Access {
	host, _, _ := net.SplitHostPort(c.HTTP.Listen)
	names := []string{host}
	for _, l := range c.Listeners {
		names = append(names, l.Host)
	}
	return admin.Access{LocalOnly: c.Access.Enabled, MetricsOnly: c.HasLogins(), ContainerHost: c.ContainerHost, Names: names}
}

func (c *Config) httpWarnings() []string {
	if c.HTTP.File != "" || !isExposed(c.HTTP.Listen) {
		return nil
	}
	if c.HTTPAccess().LocalOnly {
		return []string{fmt.Sprintf("http.listen: with authorizer.class.name, Prometheus and other callers from outside "+
			"this machine or container get status 403 on %s (set http.config.file to a file with a password, "+
			"or to an empty file to serve everyone)", c.HTTP.Listen)}
	}
	if c.HTTPAccess().MetricsOnly {
		return []string{fmt.Sprintf("http.listen: /metrics on %s has no authentication or TLS, and other machines "+
			"get status 403 for the web UI and the API (set http.config.file)", c.HTTP.Listen)}
	}
	return []string{fmt.Sprintf("http.listen: the HTTP endpoints on %s have no authentication or TLS (set http.config.file)", c.HTTP.Listen)}
}
