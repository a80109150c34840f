package tenantfile

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"kaasd/internal/input/textfile"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
)

// maxWarnings bounds the warnings about one file.
const maxWarnings = 50

// Typos returns warnings about those keys of t that a command was given.
func Typos(t *stored.Tenant, given map[string]string) (warnings []string) {
	for _, key := range stored.Keys {
		warnings = append(warnings, typosIn(t, key, &yaml.Node{Kind: yaml.ScalarNode, Value: given[key.Name]})...)
	}
	setsSize := given[stored.KeyTotalRetention] != "" || given[tenant.Storage.Key()] != ""
	if warning := t.RetentionWarning(); warning != "" && setsSize {
		warnings = append(warnings, warning)
	}
	return warnings
}

func typosOfEntry(t *stored.Tenant, values map[string]*yaml.Node) (warnings []string) {
	for _, key := range stored.Keys {
		if value := values[key.Name]; value != nil {
			for _, typo := range typosIn(t, key, value) {
				warnings = append(warnings, fmt.Sprintf("line %d: %s", value.Line, typo))
			}
		}
	}
	if warning := t.RetentionWarning(); warning != "" {
		warnings = append(warnings, fmt.Sprintf("line %d: %s", values[stored.KeyTotalRetention].Line, warning))
	}
	return warnings
}

// typosIn returns warnings if a valid value may not mean what was typed.
func typosIn(t *stored.Tenant, key stored.Key, value *yaml.Node) (warnings []string) {
	warn := func(format string, args ...any) {
		warnings = append(warnings, key.Name+": "+fmt.Sprintf(format, args...))
	}
	for _, limit := range tenant.LimitKeys {
		if limit.Name == key.Name && limit.IsNumber {
			textfile.CheckNumber(value, warn)
		}
	}
	if key.Name == stored.KeyTotalRetention {
		textfile.CheckNumber(value, warn)
	}
	if !key.IsList {
		return warnings
	}
	textfile.CheckSplitName(value, warn)
	items := value.Content
	for _, text := range stored.SplitList(value.Value) { // of a list that is written as one text
		items = append(items, &yaml.Node{Kind: yaml.ScalarNode, Style: value.Style, Value: text})
	}
	// In users itself, a missing comma is what keeps the parts from being members.
	isStranger := func(user string) bool { return !t.HasUser(user) && !t.Owns(user) && user != t.Name }
	for _, item := range items {
		textfile.CheckName(item, warn)
		if parts := strings.Fields(item.Value); len(parts) > 1 && !slices.ContainsFunc(parts, isStranger) {
			warn("%q is one name (for %d users, write %s)", item.Value, len(parts), strings.Join(parts, ","))
		}
	}
	return warnings
}
