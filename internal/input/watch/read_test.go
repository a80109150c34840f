package watch

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestRead(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, size := range map[string]int{"empty": 0, "full": 10_000, "large": 10_001} {
		if err := os.WriteFile(name, bytes.Repeat([]byte("a"), size), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(os.Symlink("full", "link"), os.Mkdir("dir", 0o700), syscall.Mkfifo("pipe", 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		path string
		size int
		want string
	}{
		{"empty", 0, ""},
		{"full", 10_000, ""},
		{"link", 10_000, ""},
		{"large", 0, "large: more than 10000 bytes (file too large)"},
		{"nowhere", 0, "nowhere: no such file or directory"},
		{"dir", 0, "dir: not a regular file"},
		{"pipe", 0, "pipe: not a regular file"},
		{"/dev/zero", 0, "/dev/zero: not a regular file"},
		{"full/below", 0, "full/below: not a directory"},
	} {
		t.Run(tt.path, func(t *testing.T) {
			data, err := Read(tt.path, 10_000)
			if got := errorText(err); got != tt.want || len(data) != tt.size {
				t.Errorf("got %d bytes, %q; want %d, %q", len(data), got, tt.size, tt.want)
			}
		})
	}
	if _, err := Read("nowhere", 1); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v, want fs.ErrNotExist", err)
	}
}

// Tests may run as root, so the permission error is simulated.
func TestPermissionErrorNamesUID(t *testing.T) {
	for _, c := range []struct {
		err  error
		want string
	}{
		{syscall.EACCES, "permission denied (the file must be readable by user ID 65532)"},
		{syscall.ENOENT, "no such file or directory"},
	} {
		if err := withUID(c.err, 65532); err.Error() != c.want || !errors.Is(err, c.err) {
			t.Errorf("got %v, want %s", err, c.want)
		}
	}
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func TestReadWhileReplacedByPipe(t *testing.T) {
	dir := t.TempDir()
	file, pipe, path := filepath.Join(dir, "file"), filepath.Join(dir, "pipe"), filepath.Join(dir, "path")
	if err := errors.Join(os.WriteFile(file, []byte("a"), 0o600), syscall.Mkfifo(pipe, 0o600), os.Link(file, path)); err != nil {
		t.Fatal(err)
	}
	stop, stopped := make(chan struct{}), make(chan error)
	go func() {
		for {
			for _, next := range []string{pipe, file} {
				if err := errors.Join(os.Link(next, path+".new"), os.Rename(path+".new", path)); err != nil {
					stopped <- err
					return
				}
			}
			select {
			case <-stop:
				stopped <- nil
				return
			default:
			}
		}
	}()
	for range 5000 {
		data, err := Read(path, 1)
		if err == nil && string(data) != "a" || err != nil && !strings.HasSuffix(err.Error(), ": not a regular file") {
			t.Errorf("got %q, %v", data, err)
		}
	}
	close(stop)
	if err := <-stopped; err != nil {
		t.Error(err)
	}
}

// The empty pipe simulates /proc/kmsg.
func TestReadDoesNotWait(t *testing.T) {
	quiet, other, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer quiet.Close()
	defer other.Close()
	if _, err := readAll(quiet, 0, 10); err != errWouldBlock {
		t.Errorf("got %v, want %v", err, errWouldBlock)
	}
}
