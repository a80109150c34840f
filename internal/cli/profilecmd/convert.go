package profilecmd

import (
	"github.com/spf13/cobra"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
)

func newProfileConvert(a *app.App) *cobra.Command {
	var flags app.ClientFileFlags
	c := &cobra.Command{
		Use:        "convert FILE",
		SuggestFor: []string{"export"},
		Short:      "write a client file's login for Java, for librdkafka or as variables",
		Long: `Copy the address, SCRAM login and CAs of a client file in any of the three
formats into a new file, which is named after the user. It needs no broker. FILE
can be - for stdin.

The command names the properties that it does not copy. It rejects PLAIN, OAuth,
delegation tokens and client certificates.

A client file has mode 0600, and replaces no other file. The formats keep the
CAs in these places:

  java        ssl.truststore.certificates
  librdkafka  NAME-ca.pem beside the file; on stdout, ssl.ca.pem, which kcat
              cannot read until you convert it to a file
  env         KAFKA_SSL_CA_BASE64, as PEM in base64

librdkafka's format cannot hold backslashes, or spaces at the ends of a value.
The format env quotes special characters for a shell, and docker run --env-file
would keep those quotes. A generated password needs none. Docker reads lines of
at most 64 KiB, so give --client-ca only the brokers' CA.`,
		Example: `  kaasd profile convert shop.properties --client-format librdkafka
  kaasd profile convert shop.properties --client-format env --client-properties -`,
		Args: app.OneArg("FILE"),
		RunE: func(c *cobra.Command, args []string) error { return convertClientFile(a, c, args[0], flags) },
	}
	flags.Add(c)
	return c
}

func convertClientFile(a *app.App, c *cobra.Command, path string, flags app.ClientFileFlags) error {
	path, text, err := a.ReadInput(path, client.MaxFileSize)
	if err != nil {
		return exit.Wrap(exit.Input, err)
	}
	login, err := client.ParseLogin(path, text, a.Note)
	if err != nil {
		return err
	}
	if login.Bootstrap == "" && flags.Address == "" {
		return exit.Errorf(exit.Input, "%s has no bootstrap.servers (add --client-address HOST:PORT)", path)
	}
	file, err := a.ClientFile(c, flags, login.User, app.LoginOf(login.User))
	if err != nil {
		return err
	}
	if err := file.Begin(login); err != nil {
		return err
	}
	if err := file.Finish(); err != nil || file.Stdout != nil {
		return err
	}
	a.Out.Applied = file.Path + " was written"
	if a.WantsJSON() {
		return a.PrintJSON(map[string]any{"username": login.User, "client_properties": file.Path})
	}
	a.PrintLine("wrote %s, with the password of user %s", file.Path, login.User)
	return nil
}
