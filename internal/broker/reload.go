package broker

import (
	"context"
	"errors"
	"strings"

	"kaasd/internal/admin"
	"kaasd/internal/credstore"
	"kaasd/internal/input/watch"
)

// watchedFile is a file, or a group of files, that the broker reloads when it changes.
type watchedFile struct {
	name   string
	reload func(watch.Trigger) watch.Result
	// run watches the file. It is nil if a component with its own place in the shutdown does that.
	run func(context.Context) error
	// problem says why the file is not active, or returns "". Probes show it without a login.
	problem func() string
}

// watchedFiles returns those that are configured.
func (b *Broker) watchedFiles() []watchedFile {
	files := []watchedFile{{"credentials", b.Reload, b.credentials.Run, func() string { return b.credentials.Status().Error }}}
	if f := b.certificates; f != nil {
		files = append(files, watchedFile{"certificates", f.Reload, f.Run, func() string { return f.Status().Error }})
	}
	if f := b.webConfig; f != nil {
		files = append(files, watchedFile{"http config", f.Reload, nil, func() string { return f.Status().Error }})
	}
	if f := b.policy; f != nil {
		files = append(files, watchedFile{"quota policy", f.Reload, f.Run, b.policyProblem})
	}
	if f := b.tenantFile; f != nil {
		files = append(files, watchedFile{"tenant file", f.Reload, nil, b.tenantFileProblem})
	}
	if f := b.advertised; f != nil {
		files = append(files, watchedFile{name: "advertised listeners", reload: f.Reload})
	}
	return files
}

func (b *Broker) fileServices() (services []service) {
	for _, f := range b.watchedFiles() {
		if f.run != nil {
			services = append(services, service{f.name, f.run})
		}
	}
	return services
}

// fileChecks never make the broker unready, because the last valid version of a file stays active.
func (b *Broker) fileChecks() (checks []admin.Check) {
	for _, f := range b.watchedFiles() {
		if f.problem != nil {
			problem := f.problem()
			checks = append(checks, admin.Check{Name: f.name, OK: problem == "", Advisory: true, Detail: problem})
		}
	}
	return checks
}

// Credentials returns the active content of the credentials file.
func (b *Broker) Credentials() *credstore.Snapshot { return b.credentials.Snapshot() }

// Reload reloads the credentials file.
func (b *Broker) Reload(t watch.Trigger) watch.Result { return b.credentials.Reload(t) }

// ReloadFiles reloads every file that can change at run time, and the JWKS, and
// returns one line for each. The error repeats the lines of those that failed; their
// previous versions stay active.
func (b *Broker) ReloadFiles(t watch.Trigger) (string, error) {
	var results []watch.Result
	for _, f := range b.watchedFiles() {
		results = append(results, f.reload(t))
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
