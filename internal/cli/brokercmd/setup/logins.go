package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/credstore"
	"kaasd/internal/input/clientfile"
	"kaasd/internal/input/textfile"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenant/tenantfile"
)

// TenantLogin is a client file that Write has written for a tenant's admin.
type TenantLogin struct {
	Tenant           string `json:"tenant"`
	User             string `json:"username"`
	ClientProperties string `json:"client_properties"`
}

func (o Options) tenants() ([]*stored.Tenant, error) {
	if o.TenantsFile == "" {
		return nil, nil
	}
	text, err := textfile.Read(o.TenantsFile, tenantfile.MaxSize)
	if err != nil {
		return nil, exit.Errorf(exit.Input, "--tenants-file: %w", err)
	}
	tenants, err := tenantfile.Parse(text)
	return tenants, exit.Wrap(exit.Input, textfile.WithPath(o.TenantsFile, err))
}

// addTenantLogins gives a password to each tenant's first admin, unless that user has one.
func (r *Result) addTenantLogins(o Options, tenants []*stored.Tenant, login clientfile.Login) error {
	data, err := credstore.Read(r.Credentials)
	if err != nil {
		return err
	}
	existing, _, err := credstore.Parse(data)
	if err != nil {
		return exit.Errorf(exit.Input, "%s: %w", r.Credentials, err)
	}
	// A new entry would make a running broker delete the user's password, and lock its team out.
	apiUsers := sync.OnceValue(func() []string {
		users, err := o.APIUsers(r.Config)
		if err != nil {
			r.warnf("cannot ask the broker which admins have a password from the Kafka API: %v; "+
				"if it is running, a new login replaces such a password, and otherwise that login does not work", err)
		}
		return users
	})
	for _, t := range tenants {
		login.User = tenantadmin.PasswordAdmin(t)
		if login.User == "" || existing.Users[login.User] != nil {
			continue
		}
		if r.Existed && slices.Contains(apiUsers(), login.User) {
			continue
		}
		login.Comment = fmt.Sprintf("The admin of the kaasd tenant %s. Keep this file secret.", t.Name)
		path := filepath.Join(filepath.Dir(r.Config), t.Name+".properties")
		switch err := r.addLogin(path, login); {
		case err == nil:
			r.Tenants = append(r.Tenants, TenantLogin{t.Name, login.User, path})
		case r.Existed && errors.Is(err, fs.ErrExist): // a login that was revoked must not return
			r.warnf("user %s gets no new password, because %s exists", login.User, path)
		default:
			return err
		}
	}
	return nil
}

// addLogin generates a password, and saves it in a new client file before it becomes valid.
func (r *Result) addLogin(path string, login clientfile.Login) error {
	login.Password = credstore.NewPassword()
	scram, err := credstore.NewScram(login.Mechanism, login.Password)
	if err != nil {
		return err
	}
	if err := r.create(path, login.Text()); err != nil {
		return err
	}
	add := func(d *credstore.Document) error { return d.Add(login.User, credstore.Change{Scram: &scram}) }
	if err := credstore.Edit(r.Credentials, false, add); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
