//go:build e2e && !linux

package compare

import "testing"

// The slow disk needs Linux.
func slowDiskSteps() map[string]func(*testing.B, *environment) [][]string { return nil }
