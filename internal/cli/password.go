package cli

import (
	"io"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/credstore"
	"kaasd/internal/input/textfile"
)

// passwordFlags select the source of a new password. No flag takes the password
// itself, because command lines are visible to other users.
type passwordFlags struct{ stdin, generate, only bool }

const (
	passwordHint    = "use --password-stdin or --generate, or enter it at the terminal prompt"
	maxPasswordSize = 4 << 10
	maxPasswordFile = 16 << 20 // large enough to recognize a file of the wrong kind
)

func (f *passwordFlags) add(c *cobra.Command) {
	c.Flags().BoolVar(&f.stdin, "password-stdin", false, "read the password from stdin")
	c.Flags().BoolVar(&f.generate, "generate", false, "generate a random password and print it once")
	c.Flags().BoolVar(&f.only, "password-only", false, "like --generate, but print nothing else to stdout, as --sasl-password-file needs it")
}

func (f *passwordFlags) validate(a *app) error {
	switch {
	case f.only && a.json():
		return exit.Usagef("--password-only and --output json are mutually exclusive")
	case f.only && f.stdin:
		return exit.Usagef("--password-only and --password-stdin are mutually exclusive")
	}
	f.generate = f.generate || f.only
	return nil
}

func (f *passwordFlags) read(a *app, user string) (password string, err error) {
	switch {
	case f.generate && f.stdin:
		err = exit.Usagef("--password-stdin and --generate are mutually exclusive")
	case f.generate:
		password = credstore.NewPassword()
	case f.stdin:
		password, err = passwordFromStdin(a.in)
	case isTerminal(a.in):
		password, err = a.promptPassword(user)
	default:
		err = exit.Usagef("%s needs a password (%s)", user, passwordHint)
	}
	if err != nil {
		return "", err
	}
	return password, validatePassword(password)
}

func passwordFromStdin(r io.Reader) (password string, err error) {
	text, err := textfile.ReadAll(r, maxPasswordFile)
	if err == nil {
		password, err = client.ParsePassword(text)
	}
	if err != nil {
		return "", exit.Errorf(exit.Input, "stdin: %w", err)
	}
	return password, nil
}

// validatePassword rejects passwords that clients could not log in with.
func validatePassword(password string) error {
	switch {
	case password == "":
		return exit.Usagef("the password is empty (check its source, or use --generate)")
	case len(password) > maxPasswordSize:
		return exit.Usagef("the password exceeds the limit of %d bytes", maxPasswordSize)
	case strings.ContainsRune(password, 0):
		return exit.Usagef("the password contains a NUL byte, which SASL does not allow")
	case !utf8.ValidString(password):
		return exit.Usagef("the password is not valid UTF-8")
	}
	return nil
}
