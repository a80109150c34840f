package cli

import (
	"errors"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
)

// changeFlags are the flags of a command that removes or rewinds something.
type changeFlags struct{ dryRun, yes bool }

func (f *changeFlags) bind(c *cobra.Command) {
	c.Flags().BoolVar(&f.dryRun, "dry-run", false, "show the changes without applying them")
	c.Flags().BoolVar(&f.yes, "yes", false, "do not ask for confirmation")
}

// approve shows a table of changes and reports whether to apply them. It asks for
// permission to perform the action unless a flag has decided. With JSON output, the table
// is only a part of the question.
func (a *app) approve(f changeFlags, action string, changes [][]string, notes ...string) (bool, error) {
	ask := !f.dryRun && !f.yes
	var w io.Writer = a.out
	if a.json() {
		w = io.Discard
		if ask {
			w = a.err
		}
	}
	output.Table(w, "", changes)
	a.noteAll(notes)
	if ask {
		err := a.confirm(action)
		return err == nil, err
	}
	if f.dryRun {
		a.note("not applied: --dry-run")
	}
	return !f.dryRun, nil
}

// unchangedError tells forEach that an item needs no change. Its text becomes a note.
type unchangedError struct{ error }

func isUnreachable(err error) bool { return exit.Code(err) == exit.Unreachable }

// forEach changes up to limit topics or groups at once, and prints those that succeed. It continues
// after a rejection, but not after losing the broker.
func (a *app) forEach(kind string, names []string, verb string, limit int, change func(name string) error) error {
	changed := []string{}
	var errs []error
	for i, err := range client.ChangeEach(names, limit, isUnreachable, change) {
		if _, unchanged := errors.AsType[unchangedError](err); unchanged {
			a.note("%v", err)
			continue
		}
		errs = append(errs, err)
		if err == nil {
			changed = append(changed, names[i])
			a.out.applied = verb + " " + strings.Join(changed, ", ")
		}
	}
	if a.json() {
		return errors.Join(append(errs, a.printJSON(map[string]any{verb: changed}))...)
	}
	for _, name := range changed {
		a.printLine("%s %s %s", verb, kind, name)
	}
	return errors.Join(errs...)
}

// printDryDeletion prints the JSON result of a delete command with --dry-run.
func (a *app) printDryDeletion(names []string) error {
	if !a.json() {
		return nil
	}
	return a.printJSON(map[string]any{"deleted": []string{}, "would_delete": append([]string{}, names...)})
}

// completeFlag offers a fixed list of values to the shell.
func completeFlag(c *cobra.Command, name string, values ...string) {
	_ = c.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
}

// changesHelp ends the help of the topic and group commands.
const changesHelp = `

The commands change up to eight topics or groups at once. If a failure stops a
command, it starts no further change, but those on their way can still succeed.
A request that a mutation quota rejects is repeated for up to five minutes,
unless the throttle exceeds 5 s.`
