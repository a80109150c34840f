package quotafile

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/output"
)

// Write writes quotas as JSON with one entity per line, so that exports can be
// diffed. JSON cannot represent names that are not UTF-8. Write leaves those
// entities out and returns an error, so that an incomplete backup is noticed.
func Write(w io.Writer, quotas []clientquota.Quota) error {
	var errs []error
	var lines []string
	for _, q := range quotas {
		if slices.ContainsFunc(q.Entity, func(c clientquota.Component) bool { return c.Name != nil && !utf8.ValidString(*c.Name) }) {
			errs = append(errs, fmt.Errorf("%s was not exported: the name is not valid UTF-8", q.Entity))
			continue
		}
		var line strings.Builder
		if err := output.JSON(&line, q); err != nil {
			return err
		}
		lines = append(lines, "\n"+strings.TrimSuffix(line.String(), "\n"))
	}
	_, err := fmt.Fprintf(w, "{\"quotas\":[%s\n]}\n", strings.Join(lines, ","))
	return errors.Join(append(errs, err)...)
}
