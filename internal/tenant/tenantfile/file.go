package tenantfile

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"kaasd/internal/input/textfile"
	"kaasd/internal/tenant/stored"
)

// MaxSize limits the file of kaasd tenant apply.
const MaxSize = 32 << 20

const (
	fileVersion     = 1 // has no defaults, and is only read
	defaultsVersion = 2 // adds the defaults of kaasd tenant create
	maxFileValues   = 1 << 20
)

// Entry returns the name and the keys of a tenant, for JSON output.
func Entry(t *stored.Tenant) map[string]any { return entryOf(t.Name, t.Configs) }

// exportedKeys returns the keys that WithDefaults turns into t. It turns off the defaults that t lacks.
func exportedKeys(t *stored.Tenant) map[string]string {
	keys := map[string]string{stored.KeyAdmins: "", stored.KeyPrefix: ""}
	maps.Copy(keys, t.Configs)
	return keys
}

func entryOf(tenant string, keys map[string]string) map[string]any {
	entry := map[string]any{"name": tenant}
	for name, value := range keys {
		entry[name] = value
		if key, _ := stored.FindKey(stored.Keys, name); key.IsList {
			entry[name] = append([]string{}, stored.SplitList(value)...) // never null
		}
	}
	return entry
}

// Document returns the content of a file, for encoding as JSON.
func Document(tenants []*stored.Tenant) map[string]any {
	entries := []map[string]any{}
	for _, t := range tenants {
		entries = append(entries, entryOf(t.Name, exportedKeys(t)))
	}
	return map[string]any{"version": defaultsVersion, "tenants": entries}
}

// YAML returns a file with the tenants, and their keys in the usual order.
func YAML(tenants []*stored.Tenant) (string, error) {
	scalar := func(value string) *yaml.Node {
		n := &yaml.Node{Kind: yaml.ScalarNode, Value: value}
		if value == "" || textfile.IsNull(n) {
			n.Style = yaml.DoubleQuotedStyle
		}
		return n
	}
	list := &yaml.Node{Kind: yaml.SequenceNode}
	for _, t := range tenants {
		entry := &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{scalar("name"), scalar(t.Name)}}
		keys := exportedKeys(t)
		for _, key := range stored.Keys {
			text, isSet := keys[key.Name]
			if !isSet {
				continue
			}
			value := scalar(text)
			if key.IsList {
				value = &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
				for _, item := range stored.SplitList(text) {
					value.Content = append(value.Content, scalar(item))
				}
			}
			entry.Content = append(entry.Content, scalar(key.Name), value)
		}
		list.Content = append(list.Content, entry)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "version: %d\n", defaultsVersion)
	encoder := yaml.NewEncoder(&b)
	encoder.SetIndent(2)
	err := encoder.Encode(map[string]*yaml.Node{"tenants": list})
	err = errors.Join(err, encoder.Close())
	return b.String(), err
}

// Parse parses decoded YAML or JSON in the form of Document. An error names the line, or the
// kind of file that the text is instead.
func Parse(text []byte) ([]*stored.Tenant, error) {
	return ParseAndWarn(text, func(string) {})
}

// ParseAndWarn is Parse, and reports the likely typos of a valid file.
func ParseAndWarn(text []byte, warn func(string)) ([]*stored.Tenant, error) {
	tenants, err := parse(text, warn)
	switch {
	case err == nil || tenantsKey.Match(text):
		return tenants, err
	case isPolicy(text):
		return nil, errors.New("expected a list of tenants, but this looks like a quota policy (use it for quota.policy.file)")
	}
	return nil, cmp.Or(textfile.Mismatch(text, "a list of tenants"), err)
}

// These match top-level keys in YAML, and keys at any level in JSON.
var (
	tenantsKey = regexp.MustCompile(`(?m)^tenants:|"tenants"\s*:`)
	policyKey  = regexp.MustCompile(`(?m)(^|")(pools|broker|topics|exempt|quotas)"?\s*:`)
	versionKey = regexp.MustCompile(`(?m)(^|")version"?\s*:`)
	// A credentials file and an export of quotas can have the keys quotas and version too.
	otherFileKey = regexp.MustCompile(`\b(username|entity)"?\s*:`)
)

func isPolicy(text []byte) bool {
	return policyKey.Match(text) && versionKey.Match(text) && !otherFileKey.Match(text)
}

func parse(text []byte, warn func(string)) ([]*stored.Tenant, error) {
	root, err := textfile.ParseYAML(text, maxFileValues)
	if err != nil {
		return nil, err
	}
	if root == nil {
		return nil, errors.New("the file is empty (kaasd tenant export prints an example)")
	}
	top, err := fields(root, []string{"version", "tenants", "$schema"})
	if err != nil {
		return nil, err
	}
	build := ParseTenant
	switch v := top["version"]; {
	case v == nil || v.Value == fmt.Sprint(fileVersion):
	case v.Value == fmt.Sprint(defaultsVersion):
		build = WithDefaults
	default:
		return nil, errorAt(v, "version must be %d or %d", fileVersion, defaultsVersion)
	}
	list := top["tenants"]
	if list == nil || list.Kind != yaml.SequenceNode {
		return nil, errorAt(root, "tenants must be a list (kaasd tenant export prints an example)")
	}
	var tenants []*stored.Tenant
	lines := map[string]int{}
	known := []string{"name"}
	for _, key := range stored.Keys {
		known = append(known, key.Name)
	}
	var warnings []string
	for _, entry := range list.Content {
		values, err := fields(entry, known)
		if err != nil {
			return nil, err
		}
		t, err := parseEntry(entry, known, values, build)
		if err != nil {
			return nil, err
		}
		if line, seen := lines[t.Name]; seen {
			return nil, errorAt(entry, "tenant %s is already defined in line %d", t.Name, line)
		}
		lines[t.Name] = entry.Line
		tenants = append(tenants, t)
		warnings = append(warnings, typosOfEntry(t, values)...)
		warnings = warnings[:min(len(warnings), maxWarnings)]
	}
	for _, warning := range warnings {
		warn(warning)
	}
	return tenants, nil
}

func errorAt(n *yaml.Node, format string, args ...any) error {
	return &textfile.SyntaxError{Line: n.Line, Reason: fmt.Sprintf(format, args...)}
}

// fields returns the values of a mapping that has only known keys, each once. It adds those
// that the merge key "<<" refers to.
func fields(n *yaml.Node, known []string) (map[string]*yaml.Node, error) {
	if n.Kind != yaml.MappingNode {
		return nil, errorAt(n, "expected keys such as %s and %s", known[0], known[1])
	}
	values := map[string]*yaml.Node{}
	var merged []*yaml.Node
	for pair := range slices.Chunk(n.Content, 2) {
		key := pair[0].Value
		if pair[0].Tag == "!!merge" {
			sources := pair[1:]
			if pair[1].Kind == yaml.SequenceNode {
				sources = pair[1].Content
			}
			merged = append(merged, sources...)
			continue
		}
		if !slices.Contains(known, key) {
			hint := textfile.DidYouMean(key, known, "known: "+strings.Join(known, ", "))
			return nil, errorAt(pair[0], "unknown key %s%s", textfile.SafeName(key), hint)
		}
		if values[key] != nil {
			return nil, errorAt(pair[0], "%s appears twice", key)
		}
		values[key] = pair[1]
	}
	for _, source := range merged {
		inherited, err := fields(source, known)
		if err != nil {
			return nil, err
		}
		for key, value := range inherited {
			values[key] = cmp.Or(values[key], value)
		}
	}
	return values, nil
}

func parseEntry(entry *yaml.Node, known []string, values map[string]*yaml.Node,
	build func(string, map[string]string) (*stored.Tenant, error),
) (t *stored.Tenant, err error) {
	keys := map[string]string{}
	for _, name := range known {
		if values[name] == nil {
			continue
		}
		keys[name], err = valueText(name, values[name])
		if err != nil {
			return nil, err
		}
	}
	name, hasName := keys["name"]
	if !hasName {
		return nil, errorAt(entry, "the tenant has no name")
	}
	delete(keys, "name")
	t, err = build(name, keys)
	if err == nil {
		t.Written = keys
		return t, nil
	}
	var invalid *stored.KeyError
	if errors.As(err, &invalid) && values[invalid.Key] != nil {
		entry = values[invalid.Key]
	}
	if _, withDefaults := WithDefaults(name, keys); withDefaults == nil && values[stored.KeyUsers] == nil {
		return nil, errorAt(entry, `users: a tenant needs users (list them, or begin the file with "version: 2" for the defaults)`)
	}
	return nil, errorAt(entry, "%v", err)
}

// valueText returns a value as it was written, and a list separated by commas.
func valueText(name string, n *yaml.Node) (string, error) {
	items := []*yaml.Node{n}
	key, _ := stored.FindKey(stored.Keys, name)
	if key.IsList && n.Kind == yaml.SequenceNode {
		items = n.Content
	}
	var texts []string
	for _, item := range items {
		switch {
		case textfile.IsNull(item) && key.KeptIfOmitted:
			return "", errorAt(item, "%s has no value (write %s for none; if you omit the key, it stays)", name, key.Off())
		case textfile.IsNull(item):
			return "", errorAt(item, "%s has no value (omit the key to remove it)", name)
		case item.Kind != yaml.ScalarNode:
			return "", errorAt(item, "%s: expected a single value", name)
		case textfile.JoinsItems(item):
			return "", errorAt(item, "%s: %q %s", name, item.Value, textfile.JoinedItemsHint)
		case item != n && strings.Contains(item.Value, ","):
			return "", errorAt(item, "%s: %q contains a comma (shorten the name with ssl.principal.mapping.rules)", name, item.Value)
		}
		texts = append(texts, item.Value)
	}
	return strings.Join(texts, ","), nil
}
