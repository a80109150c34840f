package textfile

import (
	"fmt"
	"os"
)

// RequirePrivate fails if users other than its owner have access to a regular file. It leaves
// a missing file for the reader to report.
func RequirePrivate(path string) error {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Mode()&0o077 == 0 {
		return nil
	}
	return fmt.Errorf("other users have access to %s, whose mode is %04o (run chmod 600 %s)", path, info.Mode().Perm(), ShellQuote(path))
}
