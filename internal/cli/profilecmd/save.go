package profilecmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/profile"
	"kaasd/internal/input/textfile"
)

// profileSave implements profile save.
type profileSave struct {
	*app.App
	kafka client.Options
	http  client.HTTPOptions

	passwordStdin, use, replace, noCheck bool
}

func newProfileSave(a *app.App) *cobra.Command {
	s := &profileSave{App: a}
	c := &cobra.Command{
		Use:        "save NAME",
		SuggestFor: []string{"add", "create", "set"},
		Short:      "try a connection, and save it as a profile",
		Long: `Log in to kaasd or any other Kafka cluster, and save the address and the login
in a file that only you can read. Passwords are copied into it. Certificates and
keys stay in their files. Without a password flag, --sasl-user asks for the
password.

Saving selects nothing, unless you pass --use. The profile gets the HTTP
endpoint that kaasd reports if that needs no login; otherwise pass --http.

In every command, --command-config reads these properties, in Java's syntax. The
second column has librdkafka's names:

  bootstrap.servers                 metadata.broker.list
  client.id, security.protocol
  sasl.mechanism                    sasl.mechanisms
  sasl.jaas.config                  sasl.username, sasl.password
  ssl.truststore.location           ssl.ca.location
  ssl.truststore.certificates       ssl.ca.pem
  ssl.keystore.location             ssl.certificate.location, ssl.key.location
  ssl.keystore.certificate.chain    ssl.certificate.pem
  ssl.keystore.key                  ssl.key.pem
  ssl.truststore.password, ssl.keystore.password, ssl.key.password
  ssl.enabled.protocols, ssl.endpoint.identification.algorithm
  sasl.oauthbearer.token.endpoint.url, sasl.oauthbearer.scope
  sasl.oauthbearer.client.credentials.client.id and .secret
                                    sasl.oauthbearer.client.id and .secret

Stores can be PEM, PKCS12 or JKS. A host name must be in the certificate's
subjectAltName. In sasl.jaas.config, tokenauth="true" marks a delegation token.
OAuth uses a client ID and secret, also from that option or from Strimzi's oauth.
options. A file that asks for its token in another way is rejected. Other
properties are ignored, with a warning if they would change the login or TLS.`,
		Example: `  kaasd profile save prod --bootstrap-server kafka.example.com:9092 --sasl-user alice --use
  kaasd profile save shop --command-config shop.properties`,
		Args: app.OneArg("NAME"),
		RunE: func(c *cobra.Command, args []string) error { return s.run(c, args[0]) },
	}
	app.AddKafkaFlags(c, &s.kafka)
	app.AddHTTPFlags(c, &s.http)
	c.Flag("http").Usage = "URL of kaasd's HTTP endpoint (default the one that the broker reports, if it needs no login)"
	c.Flags().BoolVar(&s.passwordStdin, "password-stdin", false, "read the password of --sasl-user from stdin")
	c.Flags().BoolVar(&s.use, "use", false, "also select the profile")
	c.Flags().BoolVar(&s.replace, "replace", false, "replace the whole profile if it exists")
	c.Flags().BoolVar(&s.noCheck, "no-check", false, "do not connect; --sasl-user then uses SCRAM-SHA-512")
	return c
}

func (s *profileSave) run(c *cobra.Command, name string) error {
	store := s.Profiles()
	if err := profile.ValidateName(name); err != nil {
		return err
	}
	if err := app.RejectEmpty(c, "bootstrap-server", "command-config", "sasl-user", "sasl-password-file", "tls-ca", "http"); err != nil {
		return err
	}
	if store.Exists(name) && !s.replace {
		return exit.Usagef("profile %s already exists (use --replace, or another name)", name)
	}
	if err := s.readPassword(); err != nil {
		return err
	}
	draft, err := client.NewDraft(s.KafkaOptions(s.kafka), s.http)
	if err != nil {
		return err
	}
	// Later commands read the text, so it must work too.
	p, err := client.ParseProfile(name, store.Path(name), []byte(draft.Text()))
	if err == nil {
		_, err = p.Summary()
	}
	if err != nil {
		return fmt.Errorf("nothing was saved: %w", err)
	}
	if !s.noCheck {
		if err := s.check(c.Context(), draft, p); err != nil {
			return fmt.Errorf("%w; nothing was saved (--no-check saves without connecting)", err)
		}
	}
	if err := store.Save(name, draft.Text(), s.replace); err != nil {
		return err
	}
	s.Out.Applied = "profile " + name + " was saved"
	return s.finish(name)
}

func (s *profileSave) readPassword() (err error) {
	o := &s.kafka
	switch {
	case s.passwordStdin && (o.SASLUser == "" || o.SASLPasswordFile != ""):
		return exit.Usagef("--password-stdin requires --sasl-user, and excludes --sasl-password-file")
	case o.SASLUser == "" || o.SASLPasswordFile != "":
		return nil
	case s.passwordStdin:
		o.SASLPassword, err = app.PasswordFromStdin(s.In)
	case app.IsTerminal(s.In):
		o.SASLPassword, err = s.AskSecret("password for " + o.SASLUser)
	default:
		return exit.Usagef("%s needs a password (use --password-stdin or --sasl-password-file, or enter it at the terminal prompt)", o.SASLUser)
	}
	if err == nil && o.SASLPassword == "" {
		err = exit.Usagef("the password is empty")
	}
	return err
}

// check logs in. It also tries the HTTP endpoint of p, or adds the one that the broker reports.
func (s *profileSave) check(ctx context.Context, draft *client.Draft, p *client.Profile) error {
	cluster, err := draft.Connect(ctx)
	if err != nil {
		return err
	}
	defer cluster.Close()
	if p.HTTPURL != "" {
		return checkEndpoint(ctx, cluster, client.HTTPOptions{URL: p.HTTPURL, Profile: p})
	}
	address := cluster.Identify(ctx).HTTPAddress
	if address != "" && checkEndpoint(ctx, cluster, client.HTTPOptions{URL: "http://" + address}) == nil {
		draft.SetHTTP("http://" + address)
	}
	return nil
}

// checkEndpoint keeps a profile from mixing two clusters.
func checkEndpoint(ctx context.Context, cluster *client.Cluster, o client.HTTPOptions) error {
	h, err := client.NewHTTP(o)
	if err != nil {
		return err
	}
	_, err = app.StatusOfSameCluster(ctx, cluster, h)
	return err
}

func (s *profileSave) finish(name string) error {
	if s.use {
		if err := selectProfile(s.App, name); err != nil {
			return err
		}
	}
	selected, _ := s.SelectedProfile() // saving does not depend on it
	d, err := summarizeProfile(s.App, name, selected)
	if err != nil {
		return err
	}
	secretFiles := []string{s.kafka.SASLPasswordFile, s.http.PasswordFile}
	if d.User != "" && s.kafka.SASLUser == "" {
		secretFiles = append(secretFiles, s.kafka.CommandConfig.Value)
	}
	for _, path := range secretFiles {
		if err := textfile.RequirePrivate(path); err != nil {
			s.Note("warning: %v", err)
		}
	}
	if !d.Selected && !s.use {
		defer s.Note("not selected: run kaasd profile use %s, or pass --profile %[1]s to a command", name)
	}
	if s.WantsJSON() {
		return s.PrintJSON(d)
	}
	if s.use {
		s.PrintLine("saved and selected profile %s", name)
	} else {
		s.PrintLine("saved profile %s", name)
	}
	printProfile(s.App, d)
	return nil
}
