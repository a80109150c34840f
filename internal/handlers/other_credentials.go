package handlers

import (
	"fmt"
	"strings"

	"go.uber.org/zap"

	"kaasd/internal/credstore"
	"kaasd/internal/kafka"
)

// A user can have credentials in the metadata, the credentials file and the configuration.
// A change to one source leaves the others, so it may revoke less than it seems to.

// maxCredentialWarnings bounds the log lines of one reload.
const maxCredentialWarnings = 20

// scramMessage returns the message of an edit's result. After a success, it names the
// credentials that the Kafka API cannot change and that still let the user log in.
func (c *call) scramMessage(e *scramEdit) *string {
	if e.err != nil {
		return errorMessage(e.err)
	}
	var remaining []string
	if c.h.hasActiveFileCredential(e.user) {
		remaining = append(remaining, "the credentials file")
	}
	if c.h.hasActiveStaticCredential(e.user) {
		remaining = append(remaining, "the broker's configuration")
	}
	if len(remaining) == 0 {
		return nil
	}
	sources := strings.Join(remaining, " and ")
	c.h.audit.Warn("another credential of the user remains valid",
		zap.String("user", kafka.TruncateName(e.user)), zap.String("source", sources))
	return new(fmt.Sprintf("user %.256q can still log in with a credential in %s", e.user, sources))
}

func (h *Handlers) hasActiveFileCredential(user string) bool {
	u := h.Credentials().Users[user]
	if u == nil {
		return false
	}
	if u.Scram != nil {
		if _, overridden := h.Metadata.Image().Scram(user, u.Scram.Mechanism); overridden {
			return u.HasPlainPassword()
		}
	}
	canLogin, _ := u.CanLogin()
	return canLogin
}

func (h *Handlers) hasActiveStaticCredential(user string) bool {
	for m, users := range h.SASL.Static.Scram {
		if _, ok := users[user]; !ok {
			continue
		}
		if _, overridden := h.Secrets.Scram(user, m); !overridden {
			return true
		}
	}
	for _, users := range h.PlainUsers {
		if _, ok := users[user]; ok {
			return true
		}
	}
	return false
}

// WarnAboutOtherCredentials logs the users whose credential a reload has added, changed or
// removed, and who also have one outside the credentials file.
func (h *Handlers) WarnAboutOtherCredentials(old, next *credstore.Snapshot) {
	const message = "the user's credential in the file has changed, but another one remains valid and may take precedence"
	image := h.Metadata.Image()
	count := 0
	for _, user := range credstore.ChangedCredentials(old, next) {
		var sources []string
		if image.HasScram(user) {
			sources = append(sources, "the Kafka API")
		}
		if h.hasActiveStaticCredential(user) {
			sources = append(sources, "the broker's configuration")
		}
		if len(sources) == 0 {
			continue
		}
		count++
		if count <= maxCredentialWarnings {
			h.audit.Warn(message, zap.String("user", kafka.TruncateName(user)),
				zap.Bool("removed", next.Users[user] == nil), zap.String("source", strings.Join(sources, " and ")))
		}
	}
	if count > maxCredentialWarnings {
		h.audit.Warn(message, zap.Int("suppressed", count-maxCredentialWarnings))
	}
}
