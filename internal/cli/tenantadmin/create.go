package tenantadmin

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/handover"
	"kaasd/internal/credstore"
	"kaasd/internal/input/clientfile"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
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
// password goes into the client file. A tenant with the same keys may exist.
func Create(ctx context.Context, c *client.Cluster, t *stored.Tenant, file *handover.File, o Options) (r Created, err error) {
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
	if err := check(ctx, c, changes, o); err != nil {
		return r, err
	}
	needed, err := needsPassword(ctx, c, t, r.Existed && file.IsUnfinished())
	if err != nil {
		return r, err
	}
	login := c.LoginFile(ctx, PasswordAdmin(t), credstore.NewPassword())
	if needed {
		r.ClientProperties = file.Path
		err = file.Check(login)
	} else if file.Stdout != nil { // a pipe would take the empty output for a login
		err = fmt.Errorf("user %s keeps its password, so there is no client file to print "+
			"(omit --client-properties, and get a new password with kaasd user set)", login.User)
	}
	switch {
	case err != nil || o.DryRun:
		return r, err
	case !needed:
		return r, store(ctx, c, changes)
	}
	r.Warnings, err = storeWithPassword(ctx, c, changes[0], login, file)
	if errors.Is(err, errKeepsLogin) && file.Stdout == nil {
		r.ClientProperties = ""
		return r, nil
	}
	return r, err
}

// errKeepsLogin means that the tenant is stored, and that the broker's files or settings define its admin.
var errKeepsLogin = errors.New("keeps its login, and gets no client file")

func needsPassword(ctx context.Context, c *client.Cluster, t *stored.Tenant, interrupted bool) (bool, error) {
	admin := PasswordAdmin(t)
	if admin == "" {
		return false, nil
	}
	users, err := c.ScramUsers(ctx, admin)
	return interrupted || len(users) == 0, err
}

func storeWithPassword(
	ctx context.Context, c *client.Cluster, change Change, login clientfile.Login, file *handover.File,
) (warnings []string, err error) {
	if err := file.Begin(login); err != nil {
		return nil, err
	}
	if err := store(ctx, c, []Change{change}); err != nil {
		file.Abort()
		return nil, err
	}
	err = c.SetScram(ctx, login.User, login.Mechanism, login.Password)
	if errors.Is(err, kerr.PolicyViolation) && strings.Contains(err.Error(), "can only be changed or removed there") {
		file.Abort()
		return nil, fmt.Errorf("user %s %w: %w", login.User, errKeepsLogin, err)
	}
	if err == nil {
		err = file.Finish()
		if err != nil && file.Stdout != nil {
			return nil, fmt.Errorf("tenant %s was created, but its admin's password is lost (get a new one with kaasd user set): %w",
				change.New.Name, err)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("tenant %s is stored, but its admin has no client file yet (run the command again): %w", change.New.Name, err)
	}
	switch {
	case c.UsesSASL():
		err = client.TryLogin(ctx, login)
	case file.Address == "":
		err = fmt.Errorf("%s is not a SASL listener (put one into bootstrap.servers and security.protocol)", c.Address)
	}
	if err != nil {
		warnings = append(warnings, fmt.Sprintf("%s does not work yet: %v", file.Path, err))
	}
	return warnings, nil
}
