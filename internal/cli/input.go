package cli

import (
	"kaasd/internal/cli/exit"
	"kaasd/internal/input/textfile"
)

// readInput reads and decodes a file, or stdin for "-". name is what errors call the input.
func (a *app) readInput(path string, limit int64) (name string, text []byte, err error) {
	if path != "-" {
		text, err = textfile.Read(path, limit)
		return path, text, exit.Wrap(exit.Input, err)
	}
	text, err = textfile.ReadAll(a.in, limit)
	return "stdin", text, exit.Wrap(exit.Input, textfile.WithPath("stdin", err))
}
