//go:build !linux

package credstore

import "os"

// copyPOSIXACL does nothing, because macOS has no POSIX ACLs.
func copyPOSIXACL(string, *os.File) error { return nil }
