// Package setup writes the files with which a shared broker starts: its configuration,
// a credentials file with a super user, and client files for that user and the tenants' admins.
package setup

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"go.uber.org/zap"

	"kaasd/internal/broker"
	"kaasd/internal/cli/exit"
	"kaasd/internal/config"
	"kaasd/internal/input/clientfile"
	"kaasd/internal/input/textfile"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

// Options are the flags of kaasd init.
type Options struct {
	Dir        string
	Listen     string // host:port
	Advertise  string // host or host:port; empty lets the broker choose
	HTTPListen string
	SuperUser  string
	InImage    bool

	DataDir      string // empty selects Dir/data, or that of the package
	TenantsFile  string
	KeepExisting bool // accept the files of an earlier run, and add only the logins that they lack

	// APIUsers asks the broker of an earlier run's configuration who has a password from the Kafka API.
	APIUsers func(configFile string) ([]string, error)

	CertFile, KeyFile string // a certificate turns TLS on
	CAFile            string // what clients trust
}

// Result describes what Write has written. Its paths are absolute.
type Result struct {
	Config           string `json:"config"`
	Credentials      string `json:"credentials"`
	ClientProperties string `json:"client_properties"`
	DataDir          string `json:"data_dir"` // the broker creates it
	SuperUser        string `json:"super_user"`
	Bootstrap        string `json:"bootstrap_server"`
	TLS              bool   `json:"tls"`

	// These are set if Write has generated a login for the HTTP port.
	HTTPConfig   string `json:"http_config,omitempty"`
	HTTPUser     string `json:"http_user,omitempty"`
	HTTPPassword string `json:"http_password_file,omitempty"`

	Tenants []TenantLogin `json:"tenants,omitempty"`
	Existed bool          `json:"existed,omitempty"` // only Tenants and the HTTP login are new

	Beside   string   `json:"-"` // the configuration of the package in the same directory
	Warnings []string `json:"-"`

	created []string
}

func (r *Result) warnf(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

// superUserName allows names that are safe in super.users and as a file name.
var superUserName = regexp.MustCompile(`^\w[\w.@-]{0,63}$`)

// Write validates o and writes the files. It replaces nothing, and a first run leaves no
// file after an error.
func Write(o Options) (Result, error) {
	if !superUserName.MatchString(o.SuperUser) || o.SuperUser == kafka.Anonymous.Name {
		return Result{}, exit.Usagef("--super-user: %q must have 1 to 64 letters, digits or . _ @ -, and must not be ANONYMOUS", o.SuperUser)
	}
	host, port, err := o.clientAddress()
	if err != nil {
		return Result{}, err
	}
	cas, err := o.trustedCAs(host)
	if err != nil {
		return Result{}, err
	}
	// The broker resolves a relative path in its working directory, which may be another.
	for _, path := range []*string{&o.Dir, &o.CertFile, &o.KeyFile, &o.DataDir, &o.TenantsFile} {
		if *path == "" || path == &o.DataDir && *path == config.InMemory {
			continue
		}
		*path, err = filepath.Abs(*path)
		if err != nil {
			return Result{}, err
		}
	}
	tenants, err := o.tenants()
	if err != nil {
		return Result{}, err
	}
	r := Result{SuperUser: o.SuperUser, Bootstrap: net.JoinHostPort(host, port), TLS: o.CertFile != "", Warnings: o.warnings()}
	if err := r.choosePaths(o); err != nil {
		return Result{}, err
	}
	login := clientfile.Login{Bootstrap: r.Bootstrap, Mechanism: kafka.ScramSHA512, TLS: r.TLS, CAs: cas}
	existing, err := readConfig(r.Config)
	if err != nil {
		return Result{}, err
	}
	if o.KeepExisting && strings.HasPrefix(existing, ownHeader) {
		err = r.extend(o, tenants, login)
	} else {
		err = r.write(o, tenants, login)
	}
	return r, err
}

var hostName = regexp.MustCompile(`^[\w.-]*$`)

func splitAddress(address string) (host, port string, ok bool) {
	host, port, splitErr := net.SplitHostPort(address)
	number, err := strconv.ParseUint(port, 10, 16)
	validHost := hostName.MatchString(host) || net.ParseIP(host) != nil
	return host, port, splitErr == nil && err == nil && number > 0 && validHost
}

// clientAddress validates the addresses and returns the one for the client file.
func (o Options) clientAddress() (host, port string, err error) {
	if _, _, ok := splitAddress(o.HTTPListen); !ok && o.HTTPListen != "" {
		return "", "", exit.Usagef("--http-listen: %q is not host:port (such as localhost:9404)", o.HTTPListen)
	}
	host, port, ok := splitAddress(o.Listen)
	if !ok {
		return "", "", exit.Usagef("--listen: %q is not host:port (such as localhost:9092, or :9092 for all interfaces)", o.Listen)
	}
	if httpHost, httpPort, _ := splitAddress(o.HTTPListen); httpPort == port && (httpHost == host || config.IsWildcard(httpHost) || config.IsWildcard(host)) {
		return "", "", exit.Usagef("--listen and --http-listen both use port %s", port)
	}
	if o.Advertise == "" {
		if config.IsWildcard(host) {
			host = "localhost"
		}
		return host, port, nil
	}
	advertised := o.Advertise
	if _, _, err := net.SplitHostPort(advertised); err != nil {
		advertised = net.JoinHostPort(strings.Trim(advertised, "[]"), port)
	}
	host, port, ok = splitAddress(advertised)
	if !ok || config.IsWildcard(host) {
		return "", "", exit.Usagef("--advertise: %q is not a host or host:port that clients can connect to", o.Advertise)
	}
	return host, port, nil
}

func isLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}

func (o Options) warnings() (all []string) {
	if o.CertFile == "" && !isLoopback(o.Listen) {
		all = append(all, fmt.Sprintf("traffic to %s is not encrypted "+
			"(--tls-cert turns TLS on for a new broker; give an existing one a SASL_SSL listener)", o.Listen))
	}
	if o.Advertise != "" && isLoopback(o.Listen) {
		all = append(all, fmt.Sprintf("other machines cannot connect to %s (--listen :PORT listens on all interfaces)", o.Listen))
	}
	return all
}

func (r *Result) create(path, text string) error {
	if err := textfile.Create(path, text); err != nil {
		return err
	}
	r.created = append(r.created, path)
	return nil
}

func (r *Result) write(o Options, tenants []*stored.Tenant, login clientfile.Login) (err error) {
	if o.needsHTTPLogin() {
		r.chooseHTTPPaths()
	}
	if err := r.requireAbsent(o); err != nil {
		return err
	}
	if err := os.MkdirAll(o.Dir, 0o700); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			for _, path := range r.created {
				os.Remove(path)
			}
		}
	}()
	// The credentials file is created empty, because Edit would extend one that exists.
	if err := r.create(r.Credentials, ""); err != nil {
		return err
	}
	login.User = o.SuperUser
	login.Comment = "The super user of a kaasd broker. Keep this file secret."
	if err := r.addLogin(r.ClientProperties, login); err != nil {
		return err
	}
	if err := r.addTenantLogins(o, tenants, login); err != nil {
		return err
	}
	if o.needsHTTPLogin() {
		if err := r.addHTTPLogin(o); err != nil {
			return err
		}
	}
	// The configuration comes last, so that KeepExisting does not accept an interrupted run.
	if err := r.create(r.Config, r.configText(o)); err != nil {
		return err
	}
	if r.Beside != "" {
		if err := r.shareWithService(); err != nil {
			return err
		}
	}
	cfg, err := config.Load(config.Sources{File: r.Config})
	if err != nil {
		return exit.Wrap(exit.Usage, err)
	}
	return exit.Wrap(exit.Input, broker.CheckFiles(cfg.Broker, zap.NewNop()))
}

func (r *Result) protocol() string {
	if r.TLS {
		return "SASL_SSL://"
	}
	return "SASL_PLAINTEXT://"
}

func (r *Result) configText(o Options) string {
	var b strings.Builder
	set := func(key, value string) { fmt.Fprintf(&b, "%s: %s\n", key, yamlText(value)) }
	protocol := r.protocol()
	b.WriteString(ownHeader + " \"kaasd config init\" prints all other settings.\n")
	set("data.dir", r.DataDir)
	set("http.listen", o.HTTPListen)
	b.WriteString("\n# Every client logs in with SCRAM-SHA-512.\n")
	set("listeners", protocol+o.Listen)
	if o.Advertise != "" {
		set("advertised.listeners", protocol+r.Bootstrap)
	}
	if r.TLS {
		set("tls.cert.file", o.CertFile)
		set("tls.key.file", cmp.Or(o.KeyFile, o.CertFile))
	}
	set("credentials.file", r.Credentials)
	b.WriteString("\n# Other users may do only what their tenant or an ACL allows.\n")
	set("authorizer.class.name", "acl")
	set("super.users", kafka.User(o.SuperUser).String())
	if o.TenantsFile != "" {
		set("tenants.file", o.TenantsFile)
	}
	b.WriteString("\n# All of Kafka's client quotas apply, and are kept across restarts.\n")
	set("quota.model", "kafka")
	if o.needsHTTPLogin() {
		b.WriteString(r.httpSettings())
	}
	return b.String()
}

var plainYAML = regexp.MustCompile(`^[\w/][\w/.:@-]*\w$`)

func yamlText(value string) string {
	if plainYAML.MatchString(value) {
		return value
	}
	return strconv.Quote(value)
}
