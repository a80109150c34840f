package tenantadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"kaasd/internal/cli/client"
	"kaasd/internal/credstore"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/textfile"
)

// PasswordAdmin returns the admin who gets a password and a client file, or "". ANONYMOUS is the
// user of clients without a login.
func PasswordAdmin(t *stored.Tenant) string {
	for _, admin := range t.Admins {
		if admin != kafka.Anonymous.Name {
			return admin
		}
	}
	return ""
}

// Created is the result of Create.
type Created struct {
	Existed          bool   // an earlier run has stored the keys
	ClientProperties string // the file with the admin's new password, if it got one
	Warnings         []string
}

// Create stores a tenant, and gives its PasswordAdmin a password unless it has one. The
// password goes into a new client file at path. A tenant with the same keys may exist.
func Create(ctx context.Context, c *client.Cluster, t *stored.Tenant, path string, o Options) (r Created, err error) {
	tenants, err := Load(ctx, c)
	if err != nil {
		return r, err
	}
	changes := []Change{{tenants[t.Name], t}}
	r.Existed = tenants[t.Name] != nil
	if keys := changes[0].Keys(); r.Existed && len(keys) > 0 {
		return r, fmt.Errorf("tenant %s already exists, and its %s is %q instead of %q (change it with kaasd tenant set)",
			t.Name, keys[0].Key, keys[0].Old, keys[0].New)
	}
	if err := check(ctx, c, changes, o.Adopt); err != nil {
		return r, err
	}
	file := clientFile{path, t.Name}
	needed, err := needsPassword(ctx, c, t, r.Existed && file.isUnfinished())
	if err != nil {
		return r, err
	}
	if needed {
		r.ClientProperties = path
		err = file.requireWritable()
	}
	switch {
	case err != nil || o.DryRun:
		return r, err
	case !needed:
		return r, store(ctx, c, changes)
	}
	r.Warnings, err = storeWithPassword(ctx, c, changes[0], file)
	return r, err
}

func needsPassword(ctx context.Context, c *client.Cluster, t *stored.Tenant, interrupted bool) (bool, error) {
	admin := PasswordAdmin(t)
	if admin == "" {
		return false, nil
	}
	users, err := c.ScramUsers(ctx, admin)
	return interrupted || len(users) == 0, err
}

func storeWithPassword(ctx context.Context, c *client.Cluster, change Change, file clientFile) (warnings []string, err error) {
	login := c.LoginFile(PasswordAdmin(change.New), credstore.NewPassword())
	if err := file.begin(login); err != nil {
		return nil, err
	}
	if err := store(ctx, c, []Change{change}); err != nil {
		return nil, errors.Join(err, os.Remove(file.temporary()))
	}
	warning, err := c.SetScram(ctx, login.User, login.Mechanism, login.Password)
	if err == nil {
		err = file.finish()
	}
	if err != nil {
		return nil, fmt.Errorf("tenant %s is stored, but its admin has no client file yet (run the command again): %w", change.New.Name, err)
	}
	if warning != "" {
		warnings = append(warnings, warning)
	}
	if err := file.try(ctx, c); err != nil {
		warnings = append(warnings, fmt.Sprintf("%s does not work yet: %v", file.path, err))
	}
	return warnings, nil
}

// clientFile is the client file of a tenant's admin.
type clientFile struct{ path, tenant string }

func (f clientFile) temporary() string { return f.path + ".unfinished" }

func (f clientFile) comment() string {
	return fmt.Sprintf("The admin of the kaasd tenant %s. Keep this file secret.", f.tenant)
}

// isUnfinished reports whether a run for the same tenant was interrupted.
func (f clientFile) isUnfinished() bool {
	text, err := os.ReadFile(f.temporary())
	return err == nil && strings.HasPrefix(string(text), "# "+f.comment())
}

func (f clientFile) requireAbsent() error {
	_, err := os.Lstat(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = fmt.Errorf("%s already exists (remove it, or name another file with --client-properties)", f.path)
	}
	return err
}

// requireWritable finds what would make begin fail, without creating a file.
func (f clientFile) requireWritable() error {
	dir, _ := filepath.Split(f.path)
	dir = cmp.Or(dir, ".")
	if err := unix.Access(dir, unix.W_OK|unix.X_OK); err != nil {
		return cannotWrite(fmt.Errorf("%s: %w", dir, err))
	}
	if _, err := os.Lstat(f.temporary()); err == nil && !f.isUnfinished() {
		return cannotWrite(fmt.Errorf("%s: %w", f.temporary(), fs.ErrExist))
	}
	return f.requireAbsent()
}

func cannotWrite(err error) error {
	return fmt.Errorf("cannot write the client file: %w (name another with --client-properties)", err)
}

func (f clientFile) begin(login client.LoginFile) error {
	if f.isUnfinished() {
		if err := os.Remove(f.temporary()); err != nil {
			return err
		}
	}
	login.Comment = f.comment()
	if err := textfile.Create(f.temporary(), login.Text()); err != nil {
		return cannotWrite(err)
	}
	return nil
}

func (f clientFile) finish() error {
	if err := f.requireAbsent(); err != nil {
		return err
	}
	return os.Rename(f.temporary(), f.path)
}

// try logs in with the file, whose address is that of c.
func (f clientFile) try(ctx context.Context, c *client.Cluster) error {
	if !c.UsesSASL() {
		return fmt.Errorf("%s is not a SASL listener (put one into bootstrap.servers and security.protocol)", c.Address)
	}
	admin, err := client.Connect(ctx, client.Options{CommandConfig: client.Input{Name: "--client-properties", Value: f.path}})
	if err == nil {
		admin.Close()
	}
	return err
}
