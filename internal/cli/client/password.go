package client

import (
	"errors"
	"regexp"

	"kaasd/internal/cli/exit"
	"kaasd/internal/input/textfile"
)

var (
	trailingLines  = regexp.MustCompile(`\n\s*$`)
	generateOutput = regexp.MustCompile(`^(added|changed) .+\npassword: \w+\s*$`)
)

// ParsePassword returns the password in a file that textfile has decoded: its
// content without trailing blank lines. Every command that sets or sends a
// password uses it, so that they agree on what a file means.
func ParsePassword(text []byte) (string, error) {
	if err := textfile.Mismatch(text, "a password"); err != nil {
		return "", err
	}
	if generateOutput.Match(text) {
		return "", errors.New("this is the whole output of kaasd user --generate (keep only the password, or write the file with --password-only)")
	}
	return trailingLines.ReplaceAllString(string(text), ""), nil
}

// passwordFromFlags reads the password for a user flag and a password file flag,
// which must be set together. It returns "" if neither is set.
func passwordFromFlags(user, file Input) (string, error) {
	switch {
	case user.Value == "" && file.Value == "":
		return "", nil
	case user.Value == "":
		return "", exit.Usagef("%s requires %s", file.Name, user.Name)
	case file.Value == "":
		return "", exit.Usagef("%s requires %s", user.Name, file.Name)
	}
	text, err := textfile.Read(file.Value, MaxFileSize)
	if err != nil {
		return "", exit.Errorf(exit.Input, "%s: %w", file.Name, err)
	}
	password, err := ParsePassword(text)
	if err == nil && password == "" {
		err = errors.New("the file is empty")
	}
	if err != nil {
		return "", exit.Errorf(exit.Input, "%s: %s: %w", file.Name, file.Value, err)
	}
	return password, nil
}
