package profile

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newStore(t *testing.T) Store {
	s := New(map[string]string{"HOME": t.TempDir()})
	must(t, s.Save("prod", "first", false))
	must(t, s.Select("prod"))
	return s
}

func TestSaveReplacesOnlyOnRequest(t *testing.T) {
	s := newStore(t)
	err := s.Save("prod", "second", false)
	if text, _ := s.Read("prod"); err == nil || string(text) != "first" {
		t.Errorf("got %q and error %v, want the first text and an error", text, err)
	}
	must(t, s.Save("prod", "third", true))
	if text, err := s.Read("prod"); string(text) != "third" {
		t.Errorf("got %q, %v, want the third text", text, err)
	}
	files, _ := filepath.Glob(filepath.Join(s.dir, "*"))
	if want := []string{s.Path("prod"), filepath.Join(s.dir, selectedFile)}; !slices.Equal(files, want) {
		t.Errorf("got files %q, want %q", files, want)
	}
}

func TestRejectsWhatOtherUsersCanAccess(t *testing.T) {
	tests := []struct {
		file string
		mode os.FileMode
		want string
	}{
		{"prod.properties", 0o640, "chmod 600"},
		{"prod.properties", 0o604, "chmod 600"},
		{selectedFile, 0o602, "chmod 600"},
		{".", 0o770, "chmod 700"},
	}
	for _, tt := range tests {
		s := newStore(t)
		must(t, os.Chmod(filepath.Join(s.dir, tt.file), tt.mode))
		name, err := s.Selected()
		if err == nil {
			_, err = s.Read(name)
		}
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s with mode %o: got %v, want an error with %q", tt.file, tt.mode, err, tt.want)
		}
	}
}

func TestRejectsDirectoryOfAnotherUser(t *testing.T) {
	s := newStore(t)
	s.uid++
	_, readErr := s.Read("prod")
	for _, err := range []error{readErr, s.Save("new", "secret", false)} {
		if err == nil || !strings.Contains(err.Error(), s.dir+" belongs to user ID") {
			t.Errorf("got %v, want an error about the directory's owner", err)
		}
	}
}

func TestRejectsFileOfAnotherUser(t *testing.T) {
	s := newStore(t)
	if s.uid == 0 {
		must(t, os.Chown(s.Path("prod"), 1, 1))
	} else {
		must(t, os.Remove(s.Path("prod")))
		must(t, os.Symlink("/bin/sh", s.Path("prod"))) // which root owns
	}
	if _, err := s.Read("prod"); err == nil || !strings.Contains(err.Error(), "prod.properties belongs to user ID") {
		t.Errorf("got %v, want an error about the file's owner", err)
	}
}

func TestNamesStayInTheDirectory(t *testing.T) {
	s := newStore(t)
	for _, name := range []string{"", None, "../prod", "a/b", ".hidden", "-x", "a b", "prod\n", strings.Repeat("a", 65)} {
		if s.Save(name, "text", true) == nil || s.Delete(name) == nil {
			t.Errorf("%q was accepted", name)
		}
	}
}

func TestNothingIsSelectedWithoutHome(t *testing.T) {
	t.Chdir(newStore(t).dir)
	for _, env := range []map[string]string{nil, {"HOME": "."}, {"XDG_CONFIG_HOME": os.DevNull}} {
		s := New(env)
		if name, err := s.Selected(); name != None || err != nil || s.Exists("prod") || s.Save("new", "text", false) == nil {
			t.Errorf("%v: got selection %s, %v, or access to profiles", env, name, err)
		}
	}
}
