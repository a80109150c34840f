package broker

import (
	"context"
	"fmt"
	"strings"

	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/credstore"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// authorizer returns the configured authorizer.
func (b *Broker) authorizer() (auth.Authorizer, error) {
	superUsers := strings.Join(b.cfg.Access.SuperUsers, ";")
	current := func() auth.Metadata { return b.metadata.Image() }
	switch {
	case b.cfg.Access.Enabled:
		return auth.NewStandard(superUsers, b.cfg.Access.AllowEveryoneIfNoACL, current)
	case b.cfg.HasLogins():
		return auth.NewDefault(superUsers, current)
	}
	return auth.AllowAll{}, nil
}

// checkAuthorizer returns an error if a stored tenant or ACL needs the authorizer that this broker lacks.
func checkAuthorizer(cfg *Config, image *metadata.Image) error {
	if err := checkTenantsAuthorizer(cfg, image); err != nil {
		return err
	}
	if err := cfg.CheckAllowRules(image.ACLIndex().All()); err != nil {
		return &BadSetting{"authorizer.class.name", fmt.Errorf("stored ACLs: %w", err)}
	}
	return nil
}

func checkTenantsAuthorizer(cfg *Config, image *metadata.Image) error {
	if cfg.Access.Enabled {
		return nil
	}
	for _, t := range image.Tenants().All() {
		if t.NeedsAuthorizer() {
			return &BadSetting{"authorizer.class.name", fmt.Errorf(
				"the stored tenant %q relies on an authorizer, and without a named one every client could use its topics (%s)",
				t.Name, cfg.AuthorizerRemedy())}
		}
	}
	return nil
}

// watchAuthorizer fails, and so stops the broker, once another broker has stored a tenant that needs the authorizer.
// An ALLOW rule only gets a log line, because one command must not stop the brokers that have yet to get the setting.
func (b *Broker) watchAuthorizer(ctx context.Context) error {
	if b.cfg.Access.Enabled {
		<-ctx.Done()
		return nil
	}
	changed := make(chan struct{}, 1)
	b.metadata.Subscribe(func(old, next *metadata.Image) {
		differs := old.Tenants() != next.Tenants() || old.ACLIndex() != next.ACLIndex()
		if differs && len(changed) == 0 { // subscribers run one at a time
			changed <- struct{}{}
		}
	})
	for logged := false; ; {
		image := b.metadata.Image()
		if err := checkTenantsAuthorizer(&b.cfg, image); err != nil {
			return err
		}
		err := checkAuthorizer(&b.cfg, image)
		if err != nil && !logged {
			b.log.Error("another broker has stored a rule that this one does not enforce, so its next start will fail", zap.Error(err))
		}
		logged = err != nil
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}

// warnAboutAdministrators follows the credentials file. It warns if no login may administer, or if every login
// or every client may. It does not repeat its last warning.
func (b *Broker) warnAboutAdministrators(file *credstore.Snapshot) {
	warning := b.cfg.NoAdministrator(file, b.metadata.Image())
	anyUser := auth.Caller{Principal: kafka.User(""), LoggedIn: true}
	if b.cfg.Access.AllowEveryoneIfNoACL && b.cfg.HasLogins() && b.handlers.Authorizer.Authorize(anyUser, kafka.OpAlterConfigs, kafka.Cluster) {
		warning = "allow.everyone.if.no.acl.found: every login can change quotas, users and ACLs " +
			`(give the cluster its rules, as in step 1 of "Name the authorizer" in docs/security.md)`
	}
	if _, err := b.cfg.CheckLoginsAreAsked(file); err != nil {
		warning = err.Error()
	}
	if last := b.adminWarning.Swap(warning); warning != "" && last != warning {
		b.log.Warn(warning)
	}
}
