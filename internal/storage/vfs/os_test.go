package vfs

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// A child process has such a copy from its fork until its exec.
func TestLockEndsDespiteACopyOfItsDescriptor(t *testing.T) {
	name := filepath.Join(t.TempDir(), "lock")
	lock, err := osFS{}.Lock(name)
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range []*os.File{lock.(osLock).dir, lock.(osLock).file} {
		inherited, err := syscall.Dup(int(file.Fd()))
		if err != nil {
			t.Fatal(err)
		}
		defer syscall.Close(inherited)
	}
	if err := lock.Close(); err != nil {
		t.Fatal(err)
	}
	if err := (osFS{}).Locked(name); err != nil {
		t.Errorf("got %v after Close, want no lock", err)
	}
}
