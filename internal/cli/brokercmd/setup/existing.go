package setup

import (
	"cmp"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"kaasd/internal/cli/exit"
	"kaasd/internal/config"
	"kaasd/internal/input/clientfile"
	"kaasd/internal/server"
	"kaasd/internal/tenant/stored"
)

// extend adds to the files of an earlier run.
func (r *Result) extend(o Options, tenants []*stored.Tenant, login clientfile.Login) error {
	r.Existed = true
	cfg, err := config.Load(config.Sources{File: r.Config})
	if err != nil {
		return exit.Wrap(exit.Input, err)
	}
	r.DataDir = cmp.Or(o.DataDir, cfg.DataDir)
	// A new flag, such as --tls-cert, must not seem to be active, or reach a client file.
	if key, value := r.missingSetting(o, cfg); key != "" {
		return fmt.Errorf("%s lacks %q in %s, and init changes no existing setting (give each flag the value that the file has now; "+
			"to add TLS, give the broker another listener, and move logins to it with kaasd profile convert)",
			r.Config, value, key)
	}
	if o.needsHTTPLogin() && cfg.SetBy("http.config.file") == "" {
		if err := r.extendWithHTTPLogin(o); err != nil {
			return err
		}
	}
	return r.addTenantLogins(o, tenants, login)
}

// missingSetting returns the first value that o asks for and cfg does not have. cfg may have more, such as
// other listeners and certificates.
func (r *Result) missingSetting(o Options, cfg *config.Config) (key, value string) {
	i := slices.IndexFunc(cfg.Listeners, func(l server.Listener) bool {
		return l.Protocol.SASL() && l.Protocol.TLS() == r.TLS && sameAddress(l.Address, o.Listen)
	})
	keyFile := cmp.Or(o.KeyFile, o.CertFile)
	keyFiles := cfg.TLS.Files.Keys
	if len(keyFiles) == 0 {
		keyFiles = cfg.TLS.Files.Certs
	}
	switch {
	case i < 0:
		return "listeners", r.protocol() + o.Listen
	case o.Advertise != "" && !sameAddress(advertisedAddress(cfg.Listeners[i]), r.Bootstrap):
		return "advertised.listeners", r.protocol() + r.Bootstrap
	case !sameAddress(cfg.HTTP.Listen, o.HTTPListen):
		return "http.listen", o.HTTPListen
	case lacksPath(o.DataDir, cfg.DataDir):
		return "data.dir", o.DataDir
	case lacksPath(o.CertFile, cfg.TLS.Files.Certs...):
		return "tls.cert.file", o.CertFile
	case lacksPath(keyFile, keyFiles...):
		return "tls.key.file", keyFile
	case lacksPath(r.Credentials, cfg.CredentialsFile):
		return "credentials.file", r.Credentials
	case lacksPath(o.TenantsFile, cfg.TenantsFile):
		return "tenants.file", o.TenantsFile
	}
	return "", ""
}

// lacksPath reports whether want is set and not among paths. A relative path matches nothing, because the
// broker's working directory is unknown.
func lacksPath(want string, paths ...string) bool {
	return want != "" && !slices.ContainsFunc(paths, func(path string) bool { return filepath.Clean(path) == want })
}

func sameAddress(a, b string) bool {
	hostA, portA, _ := splitAddress(a)
	hostB, portB, _ := splitAddress(b)
	bothWildcards := config.IsWildcard(hostA) && config.IsWildcard(hostB)
	samePort := strings.TrimLeft(portA, "0") == strings.TrimLeft(portB, "0")
	return samePort && (hostA == hostB || bothWildcards)
}

func advertisedAddress(l server.Listener) string {
	return net.JoinHostPort(l.Host, strconv.Itoa(l.Port))
}
