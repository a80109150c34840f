package broker

import (
	"errors"
	"strings"

	"kaasd/internal/credstore"
	"kaasd/internal/watch"
)

// Credentials returns the active content of the credentials file.
func (b *Broker) Credentials() *credstore.Snapshot { return b.credentials.Snapshot() }

// Reload reloads the credentials file.
func (b *Broker) Reload(t watch.Trigger) watch.Result { return b.credentials.Reload(t) }

// ReloadFiles reloads every file that can change at run time, and the JWKS, and
// returns one line for each. The error repeats the lines of those that failed; their
// previous versions stay active.
func (b *Broker) ReloadFiles(t watch.Trigger) (string, error) {
	results := []watch.Result{b.Reload(t)}
	if b.certificates != nil {
		results = append(results, b.certificates.Reload(t))
	}
	if b.webConfig != nil {
		results = append(results, b.webConfig.Reload(t))
	}
	if b.policy != nil {
		results = append(results, b.policy.Reload(t))
	}
	if b.tenantFile != nil {
		results = append(results, b.tenantFile.Reload(t))
	}
	if b.advertised != nil {
		results = append(results, b.advertised.Reload(t))
	}
	for _, v := range b.validators {
		results = append(results, v.Reload())
	}
	var lines []string
	var errs []error
	for _, r := range results {
		lines = append(lines, r.Summary)
		if r.Err != nil {
			errs = append(errs, errors.New(r.Summary))
		}
	}
	return strings.Join(lines, "\n"), errors.Join(errs...)
}
