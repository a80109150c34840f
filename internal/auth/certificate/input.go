package certificate

import (
	"cmp"
	"fmt"
)

// Input is the content of a certificate, key or store, with its origin for
// error messages.
type Input struct {
	Setting  string // the setting that names File or holds Data inline
	File     string // empty for inline PEM
	Data     []byte
	Password string // the store password; for a key, the password of the JKS key entry
}

// name returns the file name, or the setting for inline PEM.
func (in Input) name() string { return cmp.Or(in.File, in.Setting) }

// origin returns the input without its data and password.
func (in Input) origin() Input { return Input{Setting: in.Setting, File: in.File} }

// wrap prefixes err with the setting and the file.
func (in Input) wrap(err error) error {
	for _, prefix := range []string{in.File, in.Setting} {
		if prefix != "" {
			err = fmt.Errorf("%s: %w", prefix, err)
		}
	}
	return err
}
