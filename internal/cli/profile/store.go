// Package profile stores a user's saved connections, and remembers the selected one:
//
//	$XDG_CONFIG_HOME/kaasd/profiles/
//	  NAME.properties   client properties; see client.Profile
//	  selected          a NAME and a line break
//
// A profile holds secrets and decides where commands act. The store therefore reads only
// files that the user owns and that no other user can access, in a directory that no other
// user can change. Each write replaces a whole file atomically.
package profile

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"kaasd/internal/cli/exit"
	"kaasd/internal/input/textfile"
)

// None is the reserved name that selects no profile.
const None = "none"

const (
	suffix       = ".properties"
	selectedFile = "selected"
	maxFileSize  = 16 << 20
)

var validName = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9._-]{0,63}$`)

// ValidateName rejects a name that cannot be that of a profile.
func ValidateName(name string) error {
	switch {
	case name == None:
		return exit.Usagef("the profile name %s is reserved for using no profile", None)
	case !validName.MatchString(name):
		return exit.Usagef("%q is not a profile name (use up to 64 letters, digits, '.', '_' and '-', and start with a letter or digit)", name)
	}
	return nil
}

// Store is the profile directory of one user. It need not exist.
type Store struct {
	dir string // empty without a home directory
	uid int
}

// New returns the store that the environment names.
func New(env map[string]string) Store {
	s := Store{uid: os.Geteuid()}
	switch {
	case filepath.IsAbs(env["XDG_CONFIG_HOME"]):
		s.dir = filepath.Join(env["XDG_CONFIG_HOME"], "kaasd", "profiles")
	case filepath.IsAbs(env["HOME"]):
		s.dir = filepath.Join(env["HOME"], ".config", "kaasd", "profiles")
	}
	return s
}

// Path returns the file of a profile.
func (s Store) Path(name string) string { return filepath.Join(s.dir, name+suffix) }

// has is false also if the directory is out of reach, as under sudo -u with the caller's HOME.
func (s Store) has(file string) bool {
	_, err := os.Lstat(filepath.Join(s.dir, file))
	return s.dir != "" && err == nil
}

// Exists reports whether a profile is saved.
func (s Store) Exists(name string) bool { return ValidateName(name) == nil && s.has(name+suffix) }

// Require fails unless a profile is saved.
func (s Store) Require(name string) error {
	if err := ValidateName(name); err != nil || s.Exists(name) {
		return err
	}
	names, _ := s.Names()
	return exit.Usagef("there is no profile %q%s", name, textfile.DidYouMean(name, names, "see kaasd profile list"))
}

// Names returns the names of all profiles.
func (s Store) Names() ([]string, error) {
	if !s.has(".") {
		return nil, nil
	}
	entries, err := os.ReadDir(s.dir)
	var names []string
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), suffix); ok && ValidateName(name) == nil {
			names = append(names, name)
		}
	}
	return names, err
}

// Read returns the decoded text of a profile.
func (s Store) Read(name string) ([]byte, error) {
	if err := s.Require(name); err != nil {
		return nil, err
	}
	return s.read(s.Path(name))
}

// Selected returns the name that Select has stored, or None.
func (s Store) Selected() (string, error) {
	if !s.has(selectedFile) {
		return None, nil
	}
	path := filepath.Join(s.dir, selectedFile)
	text, err := s.read(path)
	if err != nil {
		return None, err
	}
	name := strings.TrimSpace(string(text))
	if !validName.MatchString(name) {
		return None, exit.Errorf(exit.Input, "%s does not hold a profile name (run kaasd profile use)", path)
	}
	return name, nil
}

// Select stores the name of a profile, or None.
func (s Store) Select(name string) error {
	if name != None {
		return s.write(selectedFile, name+"\n", os.Rename)
	}
	if !s.has(selectedFile) {
		return nil
	}
	return os.Remove(filepath.Join(s.dir, selectedFile))
}

// Save writes a profile. Without replace, it fails if the profile exists.
func (s Store) Save(name, text string, replace bool) error {
	if err := ValidateName(name); err != nil {
		return err
	}
	if replace {
		return s.write(name+suffix, text, os.Rename)
	}
	return s.write(name+suffix, text, os.Link)
}

// Delete removes a profile.
func (s Store) Delete(name string) error {
	if err := s.Require(name); err != nil {
		return err
	}
	return os.Remove(s.Path(name))
}

func (s Store) read(path string) ([]byte, error) {
	if err := s.checkDirectory(); err != nil {
		return nil, err
	}
	info, err := os.Stat(path)
	switch {
	case err != nil:
		err = textfile.WithPath(path, err)
	case !info.Mode().IsRegular():
		err = fmt.Errorf("%s is not a regular file", path)
	default:
		err = errors.Join(s.checkOwner(path, info), textfile.RequirePrivate(path))
	}
	if err != nil {
		return nil, exit.Wrap(exit.Input, err)
	}
	text, err := textfile.Read(path, maxFileSize)
	return text, exit.Wrap(exit.Input, err)
}

func (s Store) write(file, text string, publish func(temporary, path string) error) error {
	if s.dir == "" {
		return exit.Usagef("there is no directory for profiles (set HOME or XDG_CONFIG_HOME to an absolute path)")
	}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	if err := s.checkDirectory(); err != nil {
		return err
	}
	temporary := filepath.Join(s.dir, "."+rand.Text())
	if err := textfile.Create(temporary, text); err != nil {
		return err
	}
	defer os.Remove(temporary)
	return publish(temporary, filepath.Join(s.dir, file))
}

// checkDirectory keeps other users from renaming one profile to another's name.
func (s Store) checkDirectory() error {
	info, err := os.Stat(s.dir)
	if err == nil {
		err = s.checkOwner(s.dir, info)
	}
	if err == nil && info.Mode()&0o022 != 0 {
		err = fmt.Errorf("other users can change %s (run chmod 700 %s)", s.dir, textfile.ShellQuote(s.dir))
	}
	return exit.Wrap(exit.Input, err)
}

func (s Store) checkOwner(path string, info fs.FileInfo) error {
	if owner := int(info.Sys().(*syscall.Stat_t).Uid); owner != s.uid {
		return fmt.Errorf("%s belongs to user ID %d, but this command runs as %d", path, owner, s.uid)
	}
	return nil
}
