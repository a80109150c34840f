package clientquota

import (
	"fmt"
	"strings"

	"kaasd/internal/input/textfile"
	"kaasd/internal/kafka"
)

// CheckNames rejects an entity whose quota would limit nobody, such as the user "*".
func (e Entity) CheckNames() error {
	for _, c := range e {
		if c.Name == nil {
			continue
		}
		if why := kafka.QuotaNameMistake(c.Type, *c.Name); why != "" {
			return fmt.Errorf("%s %q: %s%s", c.Type, *c.Name, why, insteadOfWildcard(c.Type, *c.Name))
		}
	}
	return nil
}

// insteadOfWildcard names what does the job of a wildcard, in parentheses. It returns "" for other mistakes.
func insteadOfWildcard(entityType, name string) string {
	prefix, _, hasStar := strings.Cut(name, kafka.Wildcard)
	switch {
	case !hasStar && name != "<default>":
		return ""
	case entityType == kafka.EntityClientIDPrefix:
		return " (leave out the star)"
	case !hasStar || prefix == "":
		return " (for a default, use --" + DefaultName(entityType) + ", on a broker with quota.model=kafka)"
	case entityType == kafka.EntityClientID:
		return " (for one quota that these clients share, use --client-id-prefix " + textfile.ShellQuote(prefix) + ", on a broker with quota.model=kafka)"
	}
	return " (for one quota that these users share, use a tenant or a pool)"
}
