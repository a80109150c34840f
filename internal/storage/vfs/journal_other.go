//go:build !linux

package vfs

import "fmt"

func (osFS) OpenJournal(string) (Journal, error) {
	return nil, fmt.Errorf("%w: it needs Linux", ErrNoJournal)
}
