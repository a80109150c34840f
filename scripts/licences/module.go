package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// module is a dependency of the binary.
type module struct {
	path, version string
	dir           string // in the module cache
}

// modules returns the external modules that pkg depends on, sorted by path.
func modules(pkg string) ([]module, error) {
	list := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{if not .Main}}{{.Path}}\t{{.Version}}\t{{.Dir}}{{end}}{{end}}", pkg)
	out, err := list.Output()
	if err != nil {
		if failed, ok := errors.AsType[*exec.ExitError](err); ok {
			err = fmt.Errorf("%w: %s", err, failed.Stderr)
		}
		return nil, fmt.Errorf("list the modules of %s: %w", pkg, err)
	}
	var all []module
	for _, line := range slices.Compact(slices.Sorted(strings.Lines(string(out)))) {
		if parts := strings.Split(strings.TrimSpace(line), "\t"); len(parts) == 3 {
			all = append(all, module{parts[0], parts[1], parts[2]})
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s has no module dependencies", pkg)
	}
	return all, nil
}

// licenceFile matches the names of licence files.
var licenceFile = regexp.MustCompile(`(?i)^(licen[cs]e|copying|unlicense)([-._].*)?$`)

// licences returns the module's licences, and an error unless all are allowed.
func (m module) licences() (names []string, err error) {
	if m.dir == "" {
		return nil, errors.New("is not in the module cache (run go mod download)")
	}
	entries, err := os.ReadDir(m.dir)
	if err != nil {
		return nil, err
	}
	var rejected []string
	for _, e := range entries {
		if e.IsDir() || !licenceFile.MatchString(e.Name()) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(m.dir, e.Name()))
		if err != nil {
			return nil, err
		}
		found := recognise(string(text))
		if len(found) == 0 {
			rejected = append(rejected, "unrecognised text in "+e.Name())
		}
		for _, l := range found {
			names = append(names, l.name)
			if !l.allowed {
				rejected = append(rejected, l.name+" in "+e.Name())
			}
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	switch {
	case len(rejected) > 0:
		return names, fmt.Errorf("has %s", strings.Join(rejected, " and "))
	case len(names) == 0:
		return nil, errors.New("has no licence")
	}
	return names, nil
}
