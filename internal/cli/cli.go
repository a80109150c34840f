package cli

import (
	"context"
	"io"
)

// Build identifies a binary.
type Build struct{ Version, Revision, Date string }

// Options describe the process that runs a command.
type Options struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Env            []string
	Build          Build
}

// Run runs the command in args and returns the exit code.
func Run(ctx context.Context, args []string, o Options) int {
	version, revision, buildDate = o.Build.Version, o.Build.Revision, o.Build.Date
	a := &app{in: o.Stdin, out: o.Stdout, err: o.Stderr, env: o.Env}
	root := newRoot(a)
	root.SetArgs(args)
	return a.report(root.ExecuteContext(ctx))
}

// app is what every command shares: the streams, the environment and the
// flags that stand everywhere.
type app struct {
	in       io.Reader
	out, err io.Writer
	stdout   *stdout // what out is, once the commands are made
	env      []string

	format  string // -o
	noColor bool
}
