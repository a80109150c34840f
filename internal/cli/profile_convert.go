package cli

import (
	"github.com/spf13/cobra"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
)

func newProfileConvert(a *app) *cobra.Command {
	var flags clientFileFlags
	c := &cobra.Command{
		Use:        "convert FILE",
		SuggestFor: []string{"export"},
		Short:      "write a client file's login for Java, for librdkafka or as variables",
		Long: `Copy the address, SCRAM login and CAs of a client file in any of the three
formats into a new file, which is named after the user. It needs no broker. FILE
can be - for stdin.

The command names the properties that it does not copy. It rejects PLAIN, OAuth,
delegation tokens and client certificates.`,
		Example: `  kaasd profile convert shop.properties --client-format librdkafka
  kaasd profile convert shop.properties --client-format env --client-properties -`,
		Args: oneArg("FILE"),
		RunE: func(c *cobra.Command, args []string) error { return a.convertClientFile(c, args[0], flags) },
	}
	flags.add(c)
	return c
}

func (a *app) convertClientFile(c *cobra.Command, path string, flags clientFileFlags) error {
	path, text, err := a.readInput(path, client.MaxFileSize)
	if err != nil {
		return exit.Wrap(exit.Input, err)
	}
	login, err := client.ParseLogin(path, text, a.note)
	if err != nil {
		return err
	}
	if login.Bootstrap == "" && flags.address == "" {
		return exit.Errorf(exit.Input, "%s has no bootstrap.servers (add --client-address HOST:PORT)", path)
	}
	file, err := a.clientFile(c, flags, login.User, loginOf(login.User))
	if err != nil {
		return err
	}
	if err := file.Begin(login); err != nil {
		return err
	}
	if err := file.Finish(); err != nil || file.Stdout != nil {
		return err
	}
	a.out.applied = file.Path + " was written"
	if a.json() {
		return a.printJSON(map[string]any{"username": login.User, "client_properties": file.Path})
	}
	a.printLine("wrote %s, with the password of user %s", file.Path, login.User)
	return nil
}
