//go:build nocluster

package cli

import (
	"errors"

	"github.com/spf13/cobra"
)

var errNoCluster = errors.New("this binary was built with the nocluster tag (use a standard build)")

func (*app) importCluster(*cobra.Command, []string) error  { return errNoCluster }
func (*app) recoverCluster(*cobra.Command, []string) error { return errNoCluster }
