// Package handover gives a user name and its new password to the operator, in a client properties
// file or on stdout. It can also write them for librdkafka, or as environment variables.
//
// A command calls Begin before it sets the password, so that no password is set that cannot be saved,
// and Finish afterwards, so that a file with the final name always works. Nothing is overwritten.
package handover

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"kaasd/internal/cli/exit"
	"kaasd/internal/input/clientfile"
	"kaasd/internal/input/textfile"
)

// The values of --client-format.
const (
	Java       = "java"
	Librdkafka = "librdkafka"
	Env        = "env"
)

// Extensions has the usual ending of each format's file names.
var Extensions = map[string]string{Java: ".properties", Librdkafka: ".conf", Env: ".env"}

// File is the destination of one login.
type File struct {
	Path    string
	Stdout  io.Writer // if set, it gets the text instead of Path
	Format  string
	Comment string // the first line, which also identifies the file of an interrupted run
	Notef   func(format string, args ...any)

	// If set, these replace a part of the login, for a client that takes another way to the broker.
	Address, Protocol, CAs string

	login   clientfile.Login
	text    string
	created []string // what Abort removes
}

func (f *File) temporary() string { return f.Path + ".unfinished" }

// caPath returns "" unless the CAs need a file of their own.
func (f *File) caPath() string {
	if f.Format != Librdkafka || f.Stdout != nil || f.login.CAs == "" {
		return ""
	}
	return strings.TrimSuffix(f.Path, filepath.Ext(f.Path)) + "-ca.pem"
}

// lacksCAFile accepts a file with the same CAs, which an earlier password has left.
func (f *File) lacksCAFile() bool {
	if f.caPath() == "" {
		return false
	}
	text, err := os.ReadFile(f.caPath())
	return err != nil || string(text) != f.login.CAs
}

// IsUnfinished reports whether a run for the same login was interrupted.
func (f *File) IsUnfinished() bool {
	text, err := os.ReadFile(f.temporary())
	return f.Stdout == nil && err == nil && strings.HasPrefix(string(text), "# "+f.Comment)
}

func (f *File) render(l clientfile.Login) (err error) {
	l.Comment = f.Comment
	l.Bootstrap = cmp.Or(f.Address, l.Bootstrap)
	l.CAs = cmp.Or(f.CAs, l.CAs)
	l.TLS = cmp.Or(f.Protocol, l.Protocol()) == "SASL_SSL"
	if !l.TLS {
		l.CAs = ""
	}
	f.login = l
	switch f.Format {
	case Librdkafka:
		f.text, err = l.Librdkafka(f.caPath())
	case Env:
		f.text, err = l.Env()
	default:
		f.text = l.Text()
	}
	if err != nil {
		return exit.Usagef("%w (change it, or choose another --client-format)", err)
	}
	return nil
}

// Check finds what would make Begin fail, without creating a file.
func (f *File) Check(l clientfile.Login) error {
	if err := f.render(l); err != nil || f.Stdout != nil {
		return err
	}
	dir, _ := filepath.Split(f.Path)
	dir = cmp.Or(dir, ".")
	if err := unix.Access(dir, unix.W_OK|unix.X_OK); err != nil {
		return cannotWrite(fmt.Errorf("%s: %w", dir, err))
	}
	if _, err := os.Lstat(f.temporary()); err == nil && !f.IsUnfinished() {
		return cannotWrite(fmt.Errorf("%s: %w", f.temporary(), fs.ErrExist))
	}
	if err := requireAbsent(f.Path); err != nil || !f.lacksCAFile() {
		return err
	}
	return requireAbsent(f.caPath())
}

func requireAbsent(path string) error {
	_, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = fmt.Errorf("%s already exists (remove it, or name another file with --client-properties)", path)
	}
	return err
}

func cannotWrite(err error) error {
	advice := cmp.Or(textfile.RootlessAdvice(err), "name another with --client-properties, or - for stdout")
	return fmt.Errorf("cannot write the client file: %w (%s)", err, advice)
}

// Begin saves the login under a temporary name.
func (f *File) Begin(l clientfile.Login) error {
	if err := f.Check(l); err != nil || f.Stdout != nil {
		return err
	}
	if f.IsUnfinished() {
		if err := os.Remove(f.temporary()); err != nil {
			return err
		}
	}
	if err := f.create(f.temporary(), f.text); err != nil || !f.lacksCAFile() {
		return err
	}
	return f.create(f.caPath(), f.login.CAs)
}

func (f *File) create(path, text string) error {
	if err := textfile.Create(path, text); err != nil {
		f.Abort()
		return cannotWrite(err)
	}
	f.created = append(f.created, path)
	return nil
}

// Abort removes what Begin has written. It does nothing after Finish, or for a nil File.
func (f *File) Abort() {
	if f == nil {
		return
	}
	for _, path := range f.created {
		os.Remove(path)
	}
	f.created = nil
}

// Finish gives the file its name, or prints it.
func (f *File) Finish() error {
	f.created = nil
	if err := f.deliver(); err != nil {
		return err
	}
	if warning := f.login.EnvWarning(); f.Format == Env && warning != "" {
		f.Notef("warning: %s (pass only the brokers' CA to kaasd profile convert --client-ca)", warning)
	}
	switch {
	case f.caPath() != "":
		f.Notef("note: the CA is in %s; clients look for it at that path, from their working directory", f.caPath())
	case f.Format == Librdkafka && f.login.CAs != "":
		f.Notef(`note: ssl.ca.pem has \n for each line break, which kcat does not read ` +
			"(kaasd profile convert moves the CA to a file)")
	case f.Format == Env && f.login.EnvHasQuotes():
		f.Notef("note: the file has quotes for a shell, which docker run --env-file and kubectl do not remove")
	}
	return nil
}

func (f *File) deliver() error {
	if f.Stdout != nil {
		_, err := io.WriteString(f.Stdout, f.text)
		return err
	}
	if err := requireAbsent(f.Path); err != nil {
		return err
	}
	return os.Rename(f.temporary(), f.Path)
}
