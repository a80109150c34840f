package app

import (
	"errors"
	"fmt"
	"io/fs"

	"kaasd/internal/cli/exit"
	"kaasd/internal/credstore"
	"kaasd/internal/input/textfile"
)

// EditCredentials calls credstore.Edit and assigns exit codes. An error from edit
// is a usage error, such as an unknown user name.
func EditCredentials(path string, create bool, edit func(*credstore.Document) error) error {
	if err := textfile.RejectNewURL(path); err != nil {
		return exit.Usagef("credentials file: %v", err)
	}
	err := credstore.Edit(path, create, func(d *credstore.Document) error { return exit.Wrap(exit.Usage, edit(d)) })
	var finding credstore.Finding
	var pathErr *fs.PathError
	switch {
	case err == nil, exit.Code(err) == exit.Usage:
	case errors.As(err, &finding):
		return exit.Errorf(exit.Input, "%s", finding.In(path))
	case errors.Is(err, credstore.ErrNoFile):
		return MissingCredentials(path, "--file")
	case errors.Is(err, credstore.ErrProjected):
		return fmt.Errorf("%s: %w", path, err)
	case errors.As(err, &pathErr) && errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s: no such directory (create it, or select another path with --file)", pathErr.Path)
	case pathErr != nil && textfile.RootlessAdvice(err) != "":
		return fmt.Errorf("%s: %w (%s)", pathErr.Path, pathErr.Err, textfile.RootlessAdvice(err))
	case pathErr != nil:
		return fmt.Errorf("%s: %w", pathErr.Path, pathErr.Err)
	}
	return err
}

// MissingCredentials is the error for a credentials file that does not exist. selector names another one.
func MissingCredentials(path, selector string) error {
	return exit.Errorf(exit.Input, "%s: no such file (create it with kaasd user add, or select another with %s)", path, selector)
}
