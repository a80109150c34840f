package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"kaasd/internal/admin/webconfig"
	"kaasd/internal/credstore"
)

// needsHTTPLogin reports whether other machines can reach the HTTP port, which shows all tenants.
func (o Options) needsHTTPLogin() bool { return o.HTTPListen != "" && !isLoopback(o.HTTPListen) }

func (r *Result) chooseHTTPPaths() {
	r.HTTPConfig = filepath.Join(filepath.Dir(r.Config), "web.yml")
	r.HTTPUser = webconfig.GeneratedUser
	r.HTTPPassword = webconfig.PasswordFile(r.HTTPConfig)
}

// addHTTPLogin writes the web config. A password that is already there, such as that of an interrupted run, stays.
func (r *Result) addHTTPLogin(o Options) error {
	if err := r.create(r.HTTPPassword, credstore.NewPassword()+"\n"); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if o.InImage { // a Prometheus container joins the group, and can read no other file of the volume
		if err := os.Chmod(r.HTTPPassword, 0o640); err != nil {
			return err
		}
	}
	text, err := readConfig(r.HTTPPassword)
	if err != nil {
		return err
	}
	password := strings.TrimSpace(text)
	if password == "" {
		return fmt.Errorf("%s holds no password (remove it, and init generates one)", r.HTTPPassword)
	}
	text, err = webconfig.Generate(password)
	if err != nil {
		return fmt.Errorf("%s: %w", r.HTTPPassword, err)
	}
	return r.create(r.HTTPConfig, text)
}

// extendWithHTTPLogin adds the login to a configuration that has none, whose scrapers the broker would reject.
func (r *Result) extendWithHTTPLogin(o Options) error {
	r.chooseHTTPPaths()
	if _, err := os.Lstat(r.HTTPConfig); err == nil {
		r.warnf("%s exists, but %s does not name it (set http.config.file)", r.HTTPConfig, r.Config)
		r.HTTPConfig, r.HTTPUser, r.HTTPPassword = "", "", ""
		return nil
	}
	file, err := os.OpenFile(r.Config, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return fmt.Errorf("add http.config.file: %w", err)
	}
	defer file.Close()
	if err := r.addHTTPLogin(o); err != nil {
		return err
	}
	if err := copyAccess(r.Credentials, r.HTTPConfig); err != nil {
		r.warnf("the broker may be unable to read %s: %v", r.HTTPConfig, err)
	}
	if _, err := file.WriteString(r.httpSettings()); err != nil {
		return errors.Join(err, os.Remove(r.HTTPConfig))
	}
	return file.Sync()
}

// copyAccess gives path the owner, group and mode of a file that the broker can read.
func copyAccess(model, path string) error {
	var stat unix.Stat_t
	if err := unix.Stat(model, &stat); err != nil {
		return err
	}
	if err := os.Chown(path, int(stat.Uid), int(stat.Gid)); err != nil {
		return err
	}
	return os.Chmod(path, fs.FileMode(stat.Mode).Perm())
}

func (r *Result) httpSettings() string {
	return fmt.Sprintf("\n# The HTTP port asks for the user %s, with the password in %s.\nhttp.config.file: %s\n",
		r.HTTPUser, filepath.Base(r.HTTPPassword), yamlText(r.HTTPConfig))
}
