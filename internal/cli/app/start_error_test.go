package app

import (
	"io/fs"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestStartAdvisesNoOtherDirectoryForAFaultyVolumeWithData(t *testing.T) {
	used := t.TempDir()
	if err := os.WriteFile(used+"/meta.properties", []byte("leader.epoch=0\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for cause, want := range map[syscall.Errno]string{
		syscall.EROFS:  "mount its volume for writing; if it was, the kernel's log",
		syscall.EACCES: "must be writable by user ID",
		syscall.ENOSPC: "free space",
		syscall.EIO:    "the kernel's log",
	} {
		for dir, wantOther := range map[string]bool{used: false, t.TempDir(): true} {
			got := dataDirHint(dir, &fs.PathError{Op: "open", Path: dir, Err: cause})
			if !strings.Contains(got, want) || strings.Contains(got, "another directory") != wantOther {
				t.Errorf("got %q, want %q, and another directory: %t", got, want, wantOther)
			}
		}
	}
}
