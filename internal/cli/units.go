package cli

import (
	"time"

	"github.com/spf13/cobra"

	"kaasd/internal/duration"
)

// addDurationFlag is like pflag's DurationVar, but the flag also accepts days and weeks.
func addDurationFlag(c *cobra.Command, p *time.Duration, name string, value time.Duration, usage string) {
	*p = value
	c.Flags().Var((*durationFlag)(p), name, usage)
}

type durationFlag time.Duration

// Type implements pflag.Value.
func (f *durationFlag) Type() string { return "duration" }

// String implements pflag.Value. Help omits a default of "0".
func (f *durationFlag) String() string {
	if *f == 0 {
		return "0"
	}
	return duration.Format(time.Duration(*f))
}

// Set implements pflag.Value.
func (f *durationFlag) Set(text string) error {
	d, err := duration.Parse(text)
	if err == nil {
		*f = durationFlag(d)
	}
	return err
}
