package cli

import (
	"context"
	"fmt"
	"net"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"kaasd/internal/admin/webconfig"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/config"
)

const bootstrapVariable = "KAASD_BOOTSTRAP_SERVER"

func addKafkaFlags(c *cobra.Command, o *client.Options) {
	addInputFlag(c, &o.Bootstrap, "bootstrap-server", "comma-separated host:port of Kafka brokers (default $"+bootstrapVariable+
		", the profile's, or localhost:9092)")
	addInputFlag(c, &o.CommandConfig, "command-config", "Kafka client properties file with SASL and TLS settings")
	c.Flags().StringVar(&o.SASLUser, "sasl-user", "", "SASL user name; the mechanism is detected")
	c.Flags().StringVar(&o.SASLPasswordFile, "sasl-password-file", "", "file containing the SASL password")
	c.Flags().StringVar(&o.CAFile, "tls-ca", "", "enable TLS and trust the CA certificates in this file")
}

func addInputFlag(c *cobra.Command, in *client.Input, name, usage string) {
	in.Name = "--" + name
	c.Flags().StringVar(&in.Value, name, "", usage)
}

// kafkaOptions adds the environment and the profile to the flags.
func (a *app) kafkaOptions(o client.Options) client.Options {
	if o.Bootstrap.Value == "" {
		o.Bootstrap = client.Input{Name: bootstrapVariable, Value: a.variables()[bootstrapVariable]}
	}
	o.Warnf = a.note
	o.Profile = a.profile
	return o
}

func (a *app) connect(ctx context.Context, o client.Options, extra ...kgo.Opt) (*client.Cluster, error) {
	cluster, err := client.Connect(ctx, a.kafkaOptions(o), extra...)
	if err != nil && a.profile != nil && o.Bootstrap.Value == "" {
		err = fmt.Errorf("profile %s: %w", a.profile.Name, err)
	}
	return cluster, err
}

func addHTTPFlags(c *cobra.Command, o *client.HTTPOptions) {
	c.Flags().StringVar(&o.URL, "http", "", "URL of the broker's HTTP endpoint (default from the profile or http.listen, or http://localhost:9404)")
	c.Flags().StringVar(&o.CAFile, "http-ca", "", "file of CA certificates to trust for HTTPS")
	c.Flags().StringVar(&o.User, "http-user", "", "user name for HTTP basic authentication; kaasd init and the chart generate the user "+webconfig.GeneratedUser)
	c.Flags().StringVar(&o.PasswordFile, "http-password-file", "", "file containing the password for HTTP basic authentication")
}

func (a *app) httpClient(o client.HTTPOptions) (*client.HTTP, error) {
	o.Profile = a.profile
	switch {
	case o.URL != "":
	case a.profile == nil || a.variables()[httpVariable] != "":
		if err := a.useLocalEndpoint(&o); err != nil {
			return nil, err
		}
	case a.profile.HTTPURL == "": // the local endpoint would belong to another broker
		return nil, exit.Usagef("profile %s has no HTTP endpoint (set --http, or save the profile again with it)", a.profile.Name)
	default:
		o.URL = a.profile.HTTPURL
	}
	return client.NewHTTP(o)
}

// noteEndpoint names the broker unless --http did. KAASD_BOOTSTRAP_SERVER does not
// select it, and may point at another cluster.
func (a *app) noteEndpoint(o client.HTTPOptions, h *client.HTTP) {
	if o.URL == "" {
		a.note("broker: %s (select another with --http)", h.URL)
	}
}

// useLocalEndpoint points o at the broker that the local configuration describes.
func (a *app) useLocalEndpoint(o *client.HTTPOptions) error {
	cfg, err := a.localConfig()
	if err != nil {
		return err
	}
	return useEndpointOf(cfg, o)
}

// useEndpointOf pins the broker's certificate, which is rarely issued for localhost, and uses a generated login.
func useEndpointOf(cfg *config.Config, o *client.HTTPOptions) error {
	host, port, err := net.SplitHostPort(cfg.HTTP.Listen)
	if err != nil {
		return exit.Usagef("no local HTTP endpoint: http.listen is %q (set --http)", cfg.HTTP.Listen)
	}
	if config.IsWildcard(host) {
		host = "localhost"
	}
	if cfg.HTTP.File != "" {
		if o.Pinned, err = webconfig.Certificate(cfg.HTTP.File); err != nil {
			return exit.Errorf(exit.Input, "http.config.file: %w", err)
		}
		// Probes need no password, so a user who cannot read it goes on without.
		generated := webconfig.PasswordFile(cfg.HTTP.File)
		if o.User == "" && o.PasswordFile == "" && unix.Access(generated, unix.R_OK) == nil {
			o.User, o.PasswordFile = webconfig.GeneratedUser, generated
		}
	}
	scheme := "http://"
	if o.Pinned != nil {
		scheme = "https://"
	}
	o.URL = scheme + net.JoinHostPort(host, port)
	return nil
}
