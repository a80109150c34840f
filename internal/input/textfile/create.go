package textfile

import (
	"errors"
	"os"
)

// Create writes a new file that only its owner can read. It fails if anything exists at
// path, even a dangling symbolic link, and leaves no file after a failure.
func Create(path, text string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if err == nil {
		err = f.Sync()
	}
	err = errors.Join(err, f.Close())
	if err != nil {
		os.Remove(path)
	}
	return err
}
