package config

import (
	"fmt"
	"strconv"
	"strings"
)

// YAMLTemplate returns a configuration file with every default commented out.
func YAMLTemplate() string {
	var b strings.Builder
	b.WriteString("# kaasd configuration. Commented-out values are the defaults.\n# Precedence: flag, KAASD_ variable, KAFKA_ variable, this file.\n")
	for _, s := range Settings() {
		fmt.Fprintf(&b, "\n# %s\n#%s: %s\n", s.Description(), s.Key, quoteYAML(s.Default))
	}
	return b.String()
}

func quoteYAML(text string) string {
	if text == "" || strings.ContainsAny(text, "#{}[]&*!|>'\"%@`") || strings.Contains(text, ": ") {
		return strconv.Quote(text)
	}
	return text
}

// EnvTemplate returns a shell assignment of its default to every KAASD_ variable.
func EnvTemplate() string {
	var b strings.Builder
	for _, s := range Settings() {
		comment := s.Description()
		if names := s.KafkaVariables(); len(names) > 0 {
			comment += "; also " + strings.Join(names, ", ")
		}
		fmt.Fprintf(&b, "# %s\n%s=%s\n", comment, s.Variable(), quoteShell(s.Default))
	}
	return b.String()
}

// quoteShell quotes text if it contains shell metacharacters.
func quoteShell(text string) string {
	if strings.ContainsAny(text, " ;&|<>()$`\\\"'*?[]#~") {
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	return text
}
