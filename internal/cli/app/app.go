// Package app has what the families of commands share: the process's streams, output, prompts, connection
// profiles, and the flags with which a command finds its broker.
package app

import (
	"fmt"
	"io"
	"slices"
	"sync"
	"syscall"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/output"
)

// Options describe the process that runs a command.
type Options struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Env            []string // as from os.Environ
	Build          Build
}

// App holds the state that all commands share.
type App struct {
	In    io.Reader
	Out   *Stdout
	Err   io.Writer
	Env   []string
	Build buildInfo

	Format  string // --output
	NoColor bool

	Profile *client.Profile // nil unless one applies to the command

	noteMu sync.Mutex // a throttle is noted from another goroutine
	noted  []string   // by NoteOnce

	EndSignal syscall.Signal // was caught only to clean up, and ends the process after the command
}

// New returns the App of one run of the program.
func New(o Options) *App {
	return &App{In: o.Stdin, Out: &Stdout{W: o.Stdout}, Err: o.Stderr, Env: o.Env, Build: newBuildInfo(o.Build)}
}

// WantsJSON reports whether the result must be one JSON document.
func (a *App) WantsJSON() bool { return a.Format == "json" }

// PrintJSON prints the result as JSON.
func (a *App) PrintJSON(v any) error { return output.JSON(a.Out, v) }

// PrintLine prints one line of the result and escapes non-printing characters.
func (a *App) PrintLine(format string, args ...any) {
	fmt.Fprintln(a.Out, output.Printable(fmt.Sprintf(format, args...)))
}

// Note is like PrintLine but writes to stderr.
func (a *App) Note(format string, args ...any) {
	a.noteMu.Lock()
	defer a.noteMu.Unlock()
	fmt.Fprintln(a.Err, output.Printable(fmt.Sprintf(format, args...)))
}

// NoteAll calls Note for each text.
func (a *App) NoteAll(notes []string) {
	for _, note := range notes {
		a.Note("%s", note)
	}
}

// NoteOnce is Note for advice that several brokers would repeat.
func (a *App) NoteOnce(text string) {
	if !slices.Contains(a.noted, text) {
		a.noted = append(a.noted, text)
		a.Note("%s", text)
	}
}
