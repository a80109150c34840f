// Package cli implements the kaasd commands. Each command parses its flags, calls
// a subpackage or a lower layer, and prints the result.
//
// Results go to stdout, as a table or as one JSON document. Notes, prompts and
// errors go to stderr. Errors carry their exit code (see package exit). Commands
// that use the Kafka protocol work with any Kafka cluster; those with an --http
// flag need kaasd.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"syscall"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
)

// Options describe the process that runs a command.
type Options struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Env            []string // as from os.Environ
	Build          Build
}

// Run runs the command in args, which exclude the program name, and returns the
// exit code.
func Run(ctx context.Context, args []string, o Options) int {
	a := newApp(o)
	root := newRoot(a)
	root.SetArgs(append([]string{}, args...)) // cobra replaces nil with os.Args
	err := root.ExecuteContext(ctx)
	err = errors.Join(err, a.out.failure())
	for _, line := range exit.Lines(err) {
		a.note("kaasd: %s", line)
	}
	if a.endSignal != 0 {
		return endBySignal(a.endSignal)
	}
	return exit.Code(err)
}

// app holds the state that all commands share.
type app struct {
	in    io.Reader
	out   *stdout
	err   io.Writer
	env   []string
	build buildInfo

	format  string // --output
	noColor bool

	profile *client.Profile // nil unless one applies to the command

	noteMu sync.Mutex // a throttle is noted from another goroutine
	noted  []string   // by noteOnce

	endSignal syscall.Signal // was caught only to clean up, and ends the process after the command
}

func newApp(o Options) *app {
	return &app{in: o.Stdin, out: &stdout{w: o.Stdout}, err: o.Stderr, env: o.Env, build: newBuildInfo(o.Build)}
}

func newRoot(a *app) *cobra.Command {
	root := group(a, "kaasd", "a Kafka-compatible broker that several teams can share",
		newInit(a), newProfile(a), newStart(a), newDemo(a), newHealth(a), newReload(a), newQuota(a), newTenant(a), newTopic(a),
		newGroup(a), newACL(a), newPerf(a),
		newUser(a), newCredentials(a), newStorage(a), newDebug(a), newCluster(a), newWire(a), newConfig(a), newVersion(a), newDocs(a))
	root.SilenceUsage, root.SilenceErrors = true, true
	root.SetOut(a.out)
	root.SetErr(a.err)
	root.SetUsageFunc(printUsage)
	root.SetFlagErrorFunc(flagError)
	root.Version = a.build.String()
	root.SetVersionTemplate("{{.Version}}\n")
	root.PersistentFlags().StringVarP(&a.format, "output", "o", "table", "output format: table or json")
	root.PersistentFlags().BoolVar(&a.noColor, "no-color", false, "disable colored output (same as setting NO_COLOR)")
	root.PersistentPreRunE = func(c *cobra.Command, _ []string) error {
		if a.format != "table" && a.format != "json" {
			return exit.Usagef("unsupported output format %q (use table or json)", a.format)
		}
		return a.applyProfile(c)
	}
	walk(root, addProfileFlag)
	walk(root, a.addCompletion)
	completeFlag(root, "output", "table", "json")
	return root
}

func (a *app) json() bool { return a.format == "json" }

func (a *app) printJSON(v any) error { return output.JSON(a.out, v) }

// printLine prints one line of the result and escapes non-printing characters.
func (a *app) printLine(format string, args ...any) {
	fmt.Fprintln(a.out, output.Printable(fmt.Sprintf(format, args...)))
}

// note is like printLine but writes to stderr.
func (a *app) note(format string, args ...any) {
	a.noteMu.Lock()
	defer a.noteMu.Unlock()
	fmt.Fprintln(a.err, output.Printable(fmt.Sprintf(format, args...)))
}

func (a *app) noteAll(notes []string) {
	for _, note := range notes {
		a.note("%s", note)
	}
}
