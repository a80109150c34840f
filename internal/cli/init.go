package cli

import (
	"path/filepath"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/cli/setup"
	"kaasd/internal/textfile"
)

func newInit(a *app) *cobra.Command {
	o := setup.Options{Dir: "."}
	c := &cobra.Command{
		Use:   "init [DIR]",
		Short: "write the configuration of a broker that teams can share",
		Long: "Write a configuration with SCRAM, ACLs and Kafka's quotas into DIR, or the current\n" +
			"directory, with a super user and its client file. Nothing is overwritten.",
		Example: `  kaasd init
  kaasd init /srv/kaasd --listen :9094 --advertise kafka.example \
    --tls-cert tls.crt --tls-key tls.key --tls-ca ca.crt`,
		Args: atMostOne("DIR"),
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 0 {
				o.Dir = args[0]
			}
			if o.Dir == "" {
				return exit.Usagef("DIR must not be empty")
			}
			if err := textfile.RejectURL(o.Dir); err != nil {
				return exit.Usagef("DIR: %v", err)
			}
			// An unset shell variable must not turn TLS off.
			for _, name := range []string{"tls-cert", "tls-key", "tls-ca"} {
				if f := c.Flag(name); f.Changed && f.Value.String() == "" {
					return exit.Usagef("--%s must not be empty", name)
				}
			}
			return a.initBroker(o)
		},
	}
	c.Flags().StringVar(&o.Listen, "listen", "localhost:9092", "host:port of the Kafka listener; :PORT listens on all interfaces")
	c.Flags().StringVar(&o.Advertise, "advertise", "", "host or host:port at which clients reach the broker")
	c.Flags().StringVar(&o.HTTPListen, "http-listen", "localhost:9404", "host:port of the web UI and the metrics; empty disables them")
	c.Flags().StringVar(&o.SuperUser, "super-user", "admin", "name of the super user")
	c.Flags().StringVar(&o.CertFile, "tls-cert", "", "PEM certificate chain of the broker; turns TLS on")
	c.Flags().StringVar(&o.KeyFile, "tls-key", "", "PEM private key, unless it is in the certificate's file")
	c.Flags().StringVar(&o.CAFile, "tls-ca", "", "CA certificates that clients trust, unless the system trusts the certificate or it is self-signed")
	return c
}

func (a *app) initBroker(o setup.Options) error {
	r, err := setup.Write(o)
	if err != nil {
		return err
	}
	a.out.applied = r.Config + " was written"
	for _, warning := range r.Warnings {
		a.note("warning: %s", warning)
	}
	if a.json() {
		return a.printJSON(r)
	}
	asTyped := func(path string) string { return filepath.Join(o.Dir, filepath.Base(path)) }
	encryption := "without TLS"
	if r.TLS {
		encryption = "over TLS"
	}
	output.Table(a.out, "", [][]string{
		{"wrote " + asTyped(r.Config), "SCRAM " + encryption + " on " + o.Listen + ", ACLs, Kafka's quotas"},
		{"wrote " + asTyped(r.Credentials), "the super user " + r.SuperUser},
		{"wrote " + asTyped(r.ClientProperties), "its client file, with the only copy of its password"},
	})
	a.printLine("")
	a.printLine("Start the broker, and then give a team its share:")
	a.printLine("  kaasd start %s", textfile.ShellQuote(asTyped(r.Config)))
	a.printLine("  kaasd tenant create NAME --produce 10MiB --command-config %s", textfile.ShellQuote(asTyped(r.ClientProperties)))
	return nil
}
