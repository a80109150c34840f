package app

import (
	"slices"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/exit"
)

// AddAllowEmptyFlag adds the flag of the commands that read whole partitions.
func AddAllowEmptyFlag(c *cobra.Command, allow *bool) {
	c.Flags().BoolVar(allow, "allow-empty-offsets", false, "treat the rest of a partition as empty if the broker returns nothing for 30 s")
}

// FirstChanged returns the first of the flags that is set, or "".
func FirstChanged(c *cobra.Command, flags ...string) string {
	if i := slices.IndexFunc(flags, c.Flags().Changed); i >= 0 {
		return flags[i]
	}
	return ""
}

// RejectEmpty fails if one of the flags is set to an empty value.
func RejectEmpty(c *cobra.Command, flags ...string) error {
	for _, flag := range flags {
		if c.Flag(flag).Changed && c.Flag(flag).Value.String() == "" {
			return exit.Usagef("--%s must not be empty", flag)
		}
	}
	return nil
}

// CompleteFlag offers a fixed list of values to the shell.
func CompleteFlag(c *cobra.Command, name string, values ...string) {
	_ = c.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
}

// FlagValue returns "" for a flag that c does not have.
func FlagValue(c *cobra.Command, name string) string {
	if f := c.Flag(name); f != nil {
		return f.Value.String()
	}
	return ""
}
