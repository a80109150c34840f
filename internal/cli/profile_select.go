package cli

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
	profileVariable = "KAASD_PROFILE"
	httpVariable    = "KAASD_HTTP_LISTEN"
)

var (
	// localCommands are about this host's broker or files, so a selection does not redirect them.
	localCommands = []string{"health", "reload", "user"}
	// readingCommands change nothing. All others, including future ones, name their profile.
	readingCommands = []string{"compare", "consume", "describe", "export", "health", "list", "resolve", "status", "suggest", "top"}
)

// walk calls visit for c and all commands below it.
func walk(c *cobra.Command, visit func(*cobra.Command)) {
	visit(c)
	for _, child := range c.Commands() {
		walk(child, visit)
	}
}

// family returns the first word after kaasd: "topic" for kaasd topic list.
func family(c *cobra.Command) string {
	_, path, _ := strings.Cut(c.CommandPath(), " ")
	first, _, _ := strings.Cut(path, " ")
	return first
}

// flagValue returns "" for a flag that c does not have.
func flagValue(c *cobra.Command, name string) string {
	if f := c.Flag(name); f != nil {
		return f.Value.String()
	}
	return ""
}

// addProfileFlag adds --profile to a command that connects to a broker. A debug bundle
// has none, because it would mix this host's files with another broker's responses.
func addProfileFlag(c *cobra.Command) {
	connects := c.Flag("bootstrap-server") != nil || c.Flag("http") != nil
	if !connects || family(c) == "profile" || family(c) == "debug" {
		return
	}
	usage := "saved connection to use, or none (default $" + profileVariable + ", or the one from kaasd profile use)"
	if family(c) == "user" {
		usage = "manage SCRAM users through the Kafka API, with this saved connection"
	} else if slices.Contains(localCommands, family(c)) {
		usage = "saved connection to use instead of this host's broker (see kaasd profile)"
	}
	c.Flags().String("profile", "", usage)
}

func (a *app) profiles() profile.Store { return profile.New(a.variables()) }

// selectedProfile returns the name that applies without --profile, or profile.None.
func (a *app) selectedProfile() (string, error) {
	if name := a.variables()[profileVariable]; name != "" {
		return name, nil
	}
	return a.profiles().Selected()
}

func (a *app) loadProfile(name string) (*client.Profile, error) {
	store := a.profiles()
	text, err := store.Read(name)
	if err != nil {
		return nil, err
	}
	return client.ParseProfile(name, store.Path(name), text)
}

// applyProfile sets a.profile if one applies to c. It says so if c changes something, and
// says why if the selected profile does not apply.
func (a *app) applyProfile(c *cobra.Command) error {
	if c.Flag("profile") == nil {
		return nil
	}
	if err := rejectEmpty(c, "profile"); err != nil {
		return err
	}
	name := flagValue(c, "profile")
	var err error
	if name == "" {
		name, err = a.selectedProfile()
	}
	if reason := profileIgnoredBy(c, name); reason != "" {
		if name != profile.None && flagValue(c, "file") == "" {
			a.note("note: profile %s is not used: %s", name, reason)
		}
		return nil
	}
	var p *client.Profile
	if err == nil && name != profile.None {
		p, err = a.loadProfile(name)
	}
	if err != nil {
		return fmt.Errorf("%w; --profile none uses no profile", err)
	}
	if p == nil {
		return nil
	}
	if source := a.otherBroker(c, p); source != "" {
		a.note("note: profile %s is not used: %s names another broker", name, source)
		return nil
	}
	a.profile = p
	commitsOffsets := c.Name() == "consume" && flagValue(c, "group") != ""
	if commitsOffsets || !slices.Contains(readingCommands, c.Name()) {
		a.note("using profile %s (%s)", name, p.Address)
	}
	return nil
}

// profileIgnoredBy returns the reason if c uses no profile, whatever that holds.
func profileIgnoredBy(c *cobra.Command, name string) string {
	switch {
	case flagValue(c, "command-config") != "":
		return "--command-config replaces it"
	case !slices.Contains(localCommands, family(c)), firstChanged(c, "profile", "bootstrap-server") != "":
		return ""
	case family(c) == "user":
		return "this command works on the local credentials file (for the broker's users, add --profile " + name + ")"
	case flagValue(c, "http") == "":
		return "this command is about the local broker (add --profile " + name + ")"
	}
	return ""
}

// otherBroker returns the flag or variable that sends c to a broker other than that of p.
func (a *app) otherBroker(c *cobra.Command, p *client.Profile) string {
	onlyHTTP := c.Flag("bootstrap-server") == nil || flagValue(c, "kafka") == "false"
	flag, url := flagValue(c, "bootstrap-server"), flagValue(c, "http")
	variables := a.variables()
	bootstrap := cmp.Or(flag, variables[bootstrapVariable])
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
	return bootstrapVariable
}
