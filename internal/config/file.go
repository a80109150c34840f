package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	"kaasd/internal/input/textfile"
	"kaasd/internal/input/watch"
)

const maxFileBytes = 1 << 20

// readFile returns the entries of the named file, or else of DefaultFile. Pipes are rejected
// because SIGHUP reads the file again.
func (l *loader) readFile(named string) []entry {
	path := cmp.Or(named, l.sources.root+DefaultFile)
	data, err := watch.Read(path, maxFileBytes)
	if err != nil {
		if named != "" || !errors.Is(err, fs.ErrNotExist) {
			l.check(fileErrorf("%w (use --config to select another file)", err))
		}
		return nil
	}
	l.File = path
	entries, err := parseFile(path, data)
	if err != nil && tenantList.Match(data) {
		entries = nil
		err = fileErrorf("%s: expected the broker's settings, but this has a list of tenants "+
			"(keep that in its own file, and name it with tenants.file or --tenants-file)", path)
	}
	if l.check(err) && len(entries) == 0 {
		l.warnf("%s contains no settings", path)
	}
	return entries
}

// tenantList matches the start of a tenant file's list, in YAML or JSON.
var tenantList = regexp.MustCompile(`(?m)(^tenants|"tenants"):(\s|#.*\n)*[-\[]`)

// propertiesStart matches a file whose first line, after comments, is key=value.
var propertiesStart = regexp.MustCompile(`^(\s*[#!].*\n)*\s*[\w.-]+[ \t]*=`)

// parseFile parses YAML or properties. It may return entries along with an error.
func parseFile(path string, data []byte) ([]entry, error) {
	err := textfile.Mismatch(data, "kaasd YAML or Kafka broker properties", textfile.BrokerYAML, textfile.BrokerProperties)
	if err == nil {
		data, err = textfile.Decode(data)
	}
	if err != nil {
		return nil, fileErrorf("%s: %w", path, err)
	}
	if !strings.HasSuffix(path, ".properties") && !propertiesStart.Match(data) {
		return parseYAML(path, data)
	}
	properties, err := textfile.ParseProperties(data)
	if err != nil {
		return nil, fileErrorf("%w", textfile.WithPath(path, err))
	}
	var entries []entry
	for _, p := range properties {
		entries = append(entries, entry{source: fromFile, name: p.Key, text: strings.TrimSpace(p.Value), location: fmt.Sprintf("%s:%d", path, p.Line)})
	}
	return entries, nil
}

// readText reads a password or JAAS file.
func readText(path string) (string, error) {
	data, err := textfile.ReadWith(watch.Read, path, maxFileBytes)
	return string(data), err
}
