package cli

import (
	"cmp"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/cli/profile"
)

func newProfile(a *app) *cobra.Command {
	c := group(a, "profile", "save a broker's address and login, and select it for later commands",
		newProfileSave(a), newProfileDelete(a), newProfileConvert(a),
		&cobra.Command{
			Use:   "use NAME",
			Short: "select a profile for later commands; none selects no profile",
			Args:  oneArg("NAME"),
			RunE:  func(_ *cobra.Command, args []string) error { return a.useProfile(args[0]) },
		},
		&cobra.Command{
			Use:   "list",
			Short: "list the profiles, and mark the selected one",
			Args:  noArgs,
			RunE:  func(*cobra.Command, []string) error { return a.listProfiles() },
		},
		&cobra.Command{
			Use:   "describe [NAME]",
			Short: "show a profile without its secrets; NAME defaults to the selected one",
			Args:  atMostOne("NAME"),
			RunE:  func(c *cobra.Command, _ []string) error { return a.describeProfile(c.Flags().Arg(0)) },
		})
	c.Long = `A profile holds a broker's address and login. It applies once it is selected: with
--profile, with $KAASD_PROFILE, or with kaasd profile use. Flags and variables win
over it. If they name another broker, none of its credentials are used.`
	c.Example = `  kaasd profile save prod --bootstrap-server kafka.example.com:9092 --sasl-user alice
  kaasd profile use prod
  kaasd topic list`
	return c
}

func (a *app) useProfile(name string) error {
	if err := a.selectProfile(name); err != nil {
		return err
	}
	switch {
	case a.json() && name == profile.None:
		return a.printJSON(map[string]any{"selected": nil})
	case a.json():
		return a.printJSON(map[string]any{"selected": name})
	case name == profile.None:
		a.printLine("selected no profile")
	default:
		a.printLine("selected profile %s", name)
	}
	return nil
}

// selectProfile stores the selection, and names the variables that win over it.
func (a *app) selectProfile(name string) error {
	var p *client.Profile
	var err error
	if name != profile.None {
		p, err = a.loadProfile(name)
	}
	if err != nil {
		return err
	}
	if err := a.profiles().Select(name); err != nil {
		return err
	}
	a.out.applied = "profile " + name + " was selected"
	variables := a.variables()
	if other := variables[profileVariable]; other != "" && other != name {
		a.note("warning: %s=%s wins over the selection (unset it)", profileVariable, other)
	}
	if other := variables[bootstrapVariable]; other != "" && p != nil && !p.Covers(other) {
		a.note("warning: %s names another broker, and wins over the profile (unset it)", bootstrapVariable)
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

func (a *app) summarizeProfile(name, selected string) (describedProfile, error) {
	d := describedProfile{Name: name, Selected: name == selected, File: a.profiles().Path(name)}
	p, err := a.loadProfile(name)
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

func (a *app) listProfiles() error {
	names, err := a.profiles().Names()
	if err != nil {
		return err
	}
	selected, err := a.selectedProfile()
	if err == nil && selected != profile.None {
		err = a.profiles().Require(selected)
	}
	if err != nil {
		a.note("warning: the selection is invalid: %v", err)
	}
	listed := []describedProfile{}
	rows := [][]string{{"PROFILE", "SELECTED", "BROKERS", "LOGIN", "HTTP"}}
	for _, name := range names {
		d, err := a.summarizeProfile(name, selected)
		login, mark := d.login(), "-"
		if err != nil {
			login = "(invalid)"
			a.note("warning: profile %s: %s", name, d.Error)
		}
		if d.Selected {
			mark = "yes"
		}
		listed = append(listed, d)
		rows = append(rows, []string{name, mark, cmp.Or(d.Bootstrap, "-"), login, cmp.Or(d.HTTPURL, "-")})
	}
	switch {
	case a.json():
		return a.printJSON(map[string]any{"profiles": listed})
	case len(names) == 0:
		a.note("no profiles (create one with kaasd profile save NAME)")
	default:
		output.Table(a.out, "", rows)
	}
	return nil
}

func (a *app) describeProfile(name string) error {
	selected, err := a.selectedProfile()
	if name == "" && err != nil {
		return err
	}
	if name == "" && selected == profile.None {
		return exit.Usagef("no profile is selected (name one, or see kaasd profile list)")
	}
	d, err := a.summarizeProfile(cmp.Or(name, selected), selected)
	if err != nil {
		return err
	}
	if a.json() {
		return a.printJSON(d)
	}
	if d.Selected {
		a.printLine("profile %s (selected)", d.Name)
	} else {
		a.printLine("profile %s", d.Name)
	}
	a.printProfile(d)
	return nil
}

func (a *app) printProfile(d describedProfile) {
	http := cmp.Or(d.HTTPURL, "-")
	if d.HTTPUser != "" {
		http += " as " + d.HTTPUser
	}
	output.Table(a.out, "  ", [][]string{
		{"brokers", d.Bootstrap}, {"protocol", d.Protocol}, {"login", d.login()}, {"http", http}, {"file", d.File},
	})
}

func newProfileDelete(a *app) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "delete NAME",
		Short: "delete a profile from this machine; nothing changes on the broker",
		Long: `Delete a profile from this machine, and the selection if it is this profile.
Nothing changes on the broker.`,
		Args: oneArg("NAME"),
		RunE: func(_ *cobra.Command, args []string) error { return a.deleteProfile(args[0], yes) },
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}

func (a *app) deleteProfile(name string, confirmed bool) error {
	store := a.profiles()
	err := store.Require(name)
	if err == nil && !confirmed {
		err = a.confirm("delete profile " + name + " with its saved passwords")
	}
	if err == nil {
		err = store.Delete(name)
	}
	if err != nil {
		return err
	}
	a.out.applied = "profile " + name + " was deleted"
	if selected, _ := store.Selected(); selected == name {
		err = store.Select(profile.None)
		a.note("note: no profile is selected now, so commands use localhost:9092")
	}
	if a.json() {
		return errors.Join(err, a.printJSON(map[string]any{"deleted": []string{name}}))
	}
	a.printLine("deleted profile %s", name)
	return err
}
