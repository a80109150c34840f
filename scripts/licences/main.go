package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"
)

func main() {
	if err := check(os.Stdout, "kaasd/cmd/kaasd"); err != nil {
		fmt.Fprintln(os.Stderr, "licences:", err)
		os.Exit(1)
	}
}

// check prints the licences of pkg's dependencies and fails if any is not allowed.
func check(out io.Writer, pkg string) error {
	all, err := modules(pkg)
	if err != nil {
		return err
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	var failures []string
	for _, m := range all {
		names, err := m.licences()
		if err != nil {
			failures = append(failures, fmt.Sprintf("%s %s %v", m.path, m.version, err))
		}
		fmt.Fprintf(table, "%s\t%s\t%s\n", m.path, m.version, strings.Join(names, " AND "))
	}
	if err := table.Flush(); err != nil {
		return err
	}
	if len(failures) > 0 {
		return fmt.Errorf("%d of %d modules failed the licence check:\n  %s", len(failures), len(all), strings.Join(failures, "\n  "))
	}
	return nil
}
