package setup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"kaasd/internal/cli/exit"
	"kaasd/internal/config"
	"kaasd/internal/input/textfile"
	"kaasd/internal/input/watch"
)

// The beginnings of the configuration files of Write and deploy/package.
const (
	ownHeader     = "# A shared broker."
	packageHeader = "# Settings of the kaasd service."
)

// readConfig returns "" if there is no regular file at path. requireAbsent reports whatever else is there.
func readConfig(path string) (string, error) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return "", nil
	}
	const maxSize = 16 << 20
	text, err := textfile.ReadWith(watch.Read, path, maxSize)
	if err != nil {
		return "", fmt.Errorf("cannot read the existing configuration, so nothing was written: %w", err)
	}
	return string(text), nil
}

var topLevelKey = regexp.MustCompile(`(?m)^([\w.-]+):`)

// choosePaths puts the configuration beside that of the package, if the directory has one,
// and keeps its data directory.
func (r *Result) choosePaths(o Options) error {
	r.Config = filepath.Join(o.Dir, "kaasd.yaml")
	r.Credentials = filepath.Join(o.Dir, "credentials.json")
	r.ClientProperties = filepath.Join(o.Dir, o.SuperUser+".properties")
	r.DataDir = cmp.Or(o.DataDir, filepath.Join(o.Dir, "data"))
	text, err := readConfig(r.Config)
	if err != nil {
		return err
	}
	if !strings.HasPrefix(text, packageHeader) {
		return nil
	}
	r.Beside = r.Config
	r.Config = filepath.Join(o.Dir, "shared.yaml")
	shipped, err := config.Load(config.Sources{File: r.Beside})
	if err != nil {
		return exit.Wrap(exit.Input, err)
	}
	r.DataDir = cmp.Or(o.DataDir, shipped.DataDir)
	var others []string
	for _, match := range topLevelKey.FindAllStringSubmatch(text, -1) {
		if !slices.Contains([]string{"listeners", "http.listen", "data.dir"}, match[1]) {
			others = append(others, match[1])
		}
	}
	if len(others) > 0 {
		r.warnf("these settings of %s are not copied: %s", r.Beside, strings.Join(others, ", "))
	}
	return nil
}

// requireAbsent includes the data, whose users and ACLs the new broker would inherit, unless the caller
// has named its directory.
func (r *Result) requireAbsent(o Options) error {
	paths := []string{r.Config, r.Credentials, r.ClientProperties}
	if o.needsHTTPLogin() {
		paths = append(paths, r.HTTPConfig, r.HTTPPassword)
	}
	switch {
	case o.DataDir == "" && r.Beside == "":
		paths = append(paths, r.DataDir)
	case !config.HoldsData(r.DataDir):
	case o.DataDir == "":
		return fmt.Errorf("%s holds a broker's data, so nothing was written "+
			"(to keep its topics, users and ACLs, pass it with --data-dir)", r.DataDir)
	default:
		r.warnf("%s holds a broker's data, whose users and ACLs stay valid "+
			"(review them with kaasd user list and kaasd acl list)", r.DataDir)
		r.warnf("the data does not include a credentials file, so client files from an earlier init are rejected "+
			"(to keep them, restore the earlier %s and the client files beside it)", r.Credentials)
	}
	for _, path := range paths {
		switch _, err := os.Lstat(path); {
		case err == nil:
			return fmt.Errorf("%s already exists, so nothing was written (choose an empty directory)", path)
		case !errors.Is(err, fs.ErrNotExist):
			return err
		}
	}
	return nil
}

// shareWithService lets the package's service read the broker's files. Client files stay private.
func (r *Result) shareWithService() error {
	// As with the package's file, commands of all users read it to find the broker. It holds no secret.
	if err := os.Chmod(r.Config, 0o644); err != nil {
		return err
	}
	for _, path := range []string{r.Credentials, r.HTTPConfig} {
		if path == "" {
			continue
		}
		if err := giveToGroup(path, "kaasd"); err != nil {
			r.warnf("the service may be unable to read %s: %v", path, err)
		}
	}
	return nil
}

func giveToGroup(path, name string) error {
	group, err := user.LookupGroup(name)
	if err != nil {
		return err
	}
	id, err := strconv.Atoi(group.Gid)
	if err != nil {
		return err
	}
	if err := os.Chown(path, -1, id); err != nil {
		return err
	}
	return os.Chmod(path, 0o640)
}
