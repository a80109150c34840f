//go:build nocluster

package clustercmd

import (
	"errors"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/app"
)

var errNoCluster = errors.New("this binary was built with the nocluster tag (use a standard build)")

func importCluster(*app.App, *cobra.Command, bool) error      { return errNoCluster }
func recoverCluster(*app.App, *cobra.Command, []string) error { return errNoCluster }
