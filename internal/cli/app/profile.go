package app

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/profile"
)

// This file decides, before any command runs, whether a profile applies to it.

const (
	ProfileVariable = "KAASD_PROFILE"
	httpVariable    = "KAASD_HTTP_LISTEN"
)

var (
	// localCommands are about this host's broker or files, so a selection does not redirect them.
	localCommands = []string{"health", "reload", "user"}
	// readingCommands change nothing. All others, including future ones, name their profile.
	readingCommands = []string{"compare", "consume", "describe", "export", "health", "list", "resolve", "status", "suggest", "top"}
)

// Walk calls visit for c and all commands below it.
func Walk(c *cobra.Command, visit func(*cobra.Command)) {
	visit(c)
	for _, child := range c.Commands() {
		Walk(child, visit)
	}
}

// Family returns the first word after kaasd: "topic" for kaasd topic list.
func Family(c *cobra.Command) string {
	_, path, _ := strings.Cut(c.CommandPath(), " ")
	first, _, _ := strings.Cut(path, " ")
	return first
}

// AddProfileFlag adds --profile to a command that connects to a broker. A debug bundle
// has none, because it would mix this host's files with another broker's responses.
func AddProfileFlag(c *cobra.Command) {
	connects := c.Flag("bootstrap-server") != nil || c.Flag("http") != nil
	if !connects || Family(c) == "profile" || Family(c) == "debug" {
		return
	}
	usage := "saved connection to use, or none (default $" + ProfileVariable + ", or the one from kaasd profile use)"
	if Family(c) == "user" {
		usage = "manage SCRAM users through the Kafka API, with this saved connection"
	} else if slices.Contains(localCommands, Family(c)) {
		usage = "saved connection to use instead of this host's broker (see kaasd profile)"
	}
	c.Flags().String("profile", "", usage)
}

// Profiles returns the user's connection profiles.
func (a *App) Profiles() profile.Store { return profile.New(a.Variables()) }

// SelectedProfile returns the name that applies without --profile, or profile.None.
func (a *App) SelectedProfile() (string, error) {
	if name := a.Variables()[ProfileVariable]; name != "" {
		return name, nil
	}
	return a.Profiles().Selected()
}

// LoadProfile reads and validates a connection profile.
func (a *App) LoadProfile(name string) (*client.Profile, error) {
	store := a.Profiles()
	text, err := store.Read(name)
	if err != nil {
		return nil, err
	}
	return client.ParseProfile(name, store.Path(name), text)
}

// ApplyProfile sets a.profile if one applies to c. It says so if c changes something, and
// says why if the selected profile does not apply.
func (a *App) ApplyProfile(c *cobra.Command) error {
	if c.Flag("profile") == nil {
		return nil
	}
	if err := RejectEmpty(c, "profile"); err != nil {
		return err
	}
	name := FlagValue(c, "profile")
	var err error
	if name == "" {
		name, err = a.SelectedProfile()
	}
	if reason := profileIgnoredBy(c, name); reason != "" {
		if name != profile.None && FlagValue(c, "file") == "" {
			a.Note("note: profile %s is not used: %s", name, reason)
		}
		return nil
	}
	var p *client.Profile
	if err == nil && name != profile.None {
		p, err = a.LoadProfile(name)
	}
	if err != nil {
		return fmt.Errorf("%w; --profile none uses no profile", err)
	}
	if p == nil {
		return nil
	}
	if source := a.otherBroker(c, p); source != "" {
		a.Note("note: profile %s is not used: %s names another broker", name, source)
		return nil
	}
	a.Profile = p
	commitsOffsets := c.Name() == "consume" && FlagValue(c, "group") != ""
	if commitsOffsets || !slices.Contains(readingCommands, c.Name()) {
		a.Note("using profile %s (%s)", name, p.Address)
	}
	return nil
}

// profileIgnoredBy returns the reason if c uses no profile, whatever that holds.
func profileIgnoredBy(c *cobra.Command, name string) string {
	switch {
	case FlagValue(c, "command-config") != "":
		return "--command-config replaces it"
	case !slices.Contains(localCommands, Family(c)), FirstChanged(c, "profile", "bootstrap-server") != "":
		return ""
	case Family(c) == "user":
		return "this command works on the local credentials file (for the broker's users, add --profile " + name + ")"
	case FlagValue(c, "http") == "":
		return "this command is about the local broker (add --profile " + name + ")"
	}
	return ""
}

// otherBroker returns the flag or variable that sends c to a broker other than that of p.
func (a *App) otherBroker(c *cobra.Command, p *client.Profile) string {
	onlyHTTP := c.Flag("bootstrap-server") == nil || FlagValue(c, "kafka") == "false"
	flag, url := FlagValue(c, "bootstrap-server"), FlagValue(c, "http")
	variables := a.Variables()
	bootstrap := cmp.Or(flag, variables[BootstrapVariable])
	switch {
	case onlyHTTP && p.CoversURL(url):
		return ""
	case onlyHTTP && url != "":
		return "--http"
	case onlyHTTP && variables[httpVariable] != "" && !p.CoversURL("http://"+variables[httpVariable]):
		return httpVariable
	case bootstrap == "" || p.Covers(bootstrap):
		return ""
	case flag != "":
		return "--bootstrap-server"
	}
	return BootstrapVariable
}
