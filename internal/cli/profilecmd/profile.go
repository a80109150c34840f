// Package profilecmd implements "kaasd profile", which manages connection profiles.
package profilecmd

import (
	"cmp"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/cli/profile"
)

// New returns the command "kaasd profile".
func New(a *app.App) *cobra.Command {
	c := app.Group(a, "profile", "save a broker's address and login, and select it for later commands",
		newProfileSave(a), newProfileDelete(a), newProfileConvert(a),
		&cobra.Command{
			Use:   "use NAME",
			Short: "select a profile for later commands; none selects no profile",
			Args:  app.OneArg("NAME"),
			RunE:  func(_ *cobra.Command, args []string) error { return useProfile(a, args[0]) },
		},
		&cobra.Command{
			Use:   "list",
			Short: "list the profiles, and mark the selected one",
			Args:  app.NoArgs,
			RunE:  func(*cobra.Command, []string) error { return listProfiles(a) },
		},
		&cobra.Command{
			Use:   "describe [NAME]",
			Short: "show a profile without its secrets; NAME defaults to the selected one",
			Args:  app.AtMostOne("NAME"),
			RunE:  func(c *cobra.Command, _ []string) error { return describeProfile(a, c.Flags().Arg(0)) },
		})
	c.Long = `A profile holds a broker's address and login. It applies once it is selected: with
--profile, with $KAASD_PROFILE, or with kaasd profile use. Flags and variables win
over it. If they name another broker, none of its credentials are used.

--profile wins over $KAASD_PROFILE, and that over the selection. The profile does
not apply with --command-config, or to commands on local files, such as start and
storage. health, reload and user take it only from --profile, or if a flag names
its broker. Commands that use only HTTP need a profile with an HTTP endpoint.

A profile is the file NAME.properties in $XDG_CONFIG_HOME/kaasd/profiles, which
Kafka's tools also take as --command-config. Its HTTP endpoint is in
kaasd.http.url, kaasd.http.ca.location, kaasd.http.username and
kaasd.http.password. A relative path in it starts at its directory. Commands exit
with 3 if another user can read or change the profile or its private key.`
	c.Example = `  kaasd profile save prod --bootstrap-server kafka.example.com:9092 --sasl-user alice
  kaasd profile use prod
  kaasd topic list`
	return c
}

func useProfile(a *app.App, name string) error {
	if err := selectProfile(a, name); err != nil {
		return err
	}
	switch {
	case a.WantsJSON() && name == profile.None:
		return a.PrintJSON(map[string]any{"selected": nil})
	case a.WantsJSON():
		return a.PrintJSON(map[string]any{"selected": name})
	case name == profile.None:
		a.PrintLine("selected no profile")
	default:
		a.PrintLine("selected profile %s", name)
	}
	return nil
}

// selectProfile stores the selection, and names the variables that win over it.
func selectProfile(a *app.App, name string) error {
	var p *client.Profile
	var err error
	if name != profile.None {
		p, err = a.LoadProfile(name)
	}
	if err != nil {
		return err
	}
	if err := a.Profiles().Select(name); err != nil {
		return err
	}
	a.Out.Applied = "profile " + name + " was selected"
	variables := a.Variables()
	if other := variables[app.ProfileVariable]; other != "" && other != name {
		a.Note("warning: %s=%s wins over the selection (unset it)", app.ProfileVariable, other)
	}
	if other := variables[app.BootstrapVariable]; other != "" && p != nil && !p.Covers(other) {
		a.Note("warning: %s names another broker, and wins over the profile (unset it)", app.BootstrapVariable)
	}
	return nil
}

type describedProfile struct {
	Name     string `json:"name"`
	Selected bool   `json:"selected"`
	File     string `json:"file"`
	client.ProfileSummary
	Error string `json:"error,omitempty"` // why commands cannot use it
}

func summarizeProfile(a *app.App, name, selected string) (describedProfile, error) {
	d := describedProfile{Name: name, Selected: name == selected, File: a.Profiles().Path(name)}
	p, err := a.LoadProfile(name)
	if err == nil {
		d.ProfileSummary, err = p.Summary()
	}
	d.Error = strings.Join(exit.Lines(err), "; ")
	return d, err
}

func (d describedProfile) login() string {
	var parts []string
	if d.User != "" {
		parts = append(parts, d.User+" ("+d.Mechanism+")")
	}
	if d.Certificate {
		parts = append(parts, "client certificate")
	}
	return cmp.Or(strings.Join(parts, ", "), "-")
}

func listProfiles(a *app.App) error {
	names, err := a.Profiles().Names()
	if err != nil {
		return err
	}
	selected, err := a.SelectedProfile()
	if err == nil && selected != profile.None {
		err = a.Profiles().Require(selected)
	}
	if err != nil {
		a.Note("warning: the selection is invalid: %v", err)
	}
	listed := []describedProfile{}
	rows := [][]string{{"PROFILE", "SELECTED", "BROKERS", "LOGIN", "HTTP"}}
	for _, name := range names {
		d, err := summarizeProfile(a, name, selected)
		login, mark := d.login(), "-"
		if err != nil {
			login = "(invalid)"
			a.Note("warning: profile %s: %s", name, d.Error)
		}
		if d.Selected {
			mark = "yes"
		}
		listed = append(listed, d)
		rows = append(rows, []string{name, mark, cmp.Or(d.Bootstrap, "-"), login, cmp.Or(d.HTTPURL, "-")})
	}
	switch {
	case a.WantsJSON():
		return a.PrintJSON(map[string]any{"profiles": listed})
	case len(names) == 0:
		a.Note("no profiles (create one with kaasd profile save NAME)")
	default:
		output.Table(a.Out, "", rows)
	}
	return nil
}

func describeProfile(a *app.App, name string) error {
	selected, err := a.SelectedProfile()
	if name == "" && err != nil {
		return err
	}
	if name == "" && selected == profile.None {
		return exit.Usagef("no profile is selected (name one, or see kaasd profile list)")
	}
	d, err := summarizeProfile(a, cmp.Or(name, selected), selected)
	if err != nil {
		return err
	}
	if a.WantsJSON() {
		return a.PrintJSON(d)
	}
	if d.Selected {
		a.PrintLine("profile %s (selected)", d.Name)
	} else {
		a.PrintLine("profile %s", d.Name)
	}
	printProfile(a, d)
	return nil
}

func printProfile(a *app.App, d describedProfile) {
	http := cmp.Or(d.HTTPURL, "-")
	if d.HTTPUser != "" {
		http += " as " + d.HTTPUser
	}
	output.Table(a.Out, "  ", [][]string{
		{"brokers", d.Bootstrap}, {"protocol", d.Protocol}, {"login", d.login()}, {"http", http}, {"file", d.File},
	})
}

func newProfileDelete(a *app.App) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "delete NAME",
		Short: "delete a profile from this machine; nothing changes on the broker",
		Long: `Delete a profile from this machine, and the selection if it is this profile.
Nothing changes on the broker.`,
		Args: app.OneArg("NAME"),
		RunE: func(_ *cobra.Command, args []string) error { return deleteProfile(a, args[0], yes) },
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}

func deleteProfile(a *app.App, name string, confirmed bool) error {
	store := a.Profiles()
	err := store.Require(name)
	if err == nil && !confirmed {
		err = a.Confirm("delete profile " + name + " with its saved passwords")
	}
	if err == nil {
		err = store.Delete(name)
	}
	if err != nil {
		return err
	}
	a.Out.Applied = "profile " + name + " was deleted"
	if selected, _ := store.Selected(); selected == name {
		err = store.Select(profile.None)
		a.Note("note: no profile is selected now, so commands use localhost:9092")
	}
	if a.WantsJSON() {
		return errors.Join(err, a.PrintJSON(map[string]any{"deleted": []string{name}}))
	}
	a.PrintLine("deleted profile %s", name)
	return err
}
