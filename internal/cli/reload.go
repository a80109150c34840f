package cli

import (
	"github.com/spf13/cobra"

	"kaasd/internal/cli/client"
)

func newReload(a *app) *cobra.Command {
	var endpoint client.HTTPOptions
	c := &cobra.Command{
		Use:   "reload",
		Short: "make the broker reload its watched files, and print the result",
		Long: `Make the broker reload its watched files, such as credentials and certificates,
and print the result. If a file is invalid, its previous version stays active and
the exit code is 3. The broker must run with --http-enable-lifecycle.`,
		Args: noArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			h, err := a.httpClient(endpoint)
			if err != nil {
				return err
			}
			results, err := h.Reload(c.Context())
			if err != nil {
				return err
			}
			a.noteEndpoint(endpoint, h)
			if a.json() {
				return a.printJSON(map[string]any{"results": results})
			}
			for _, line := range results {
				a.printLine("%s", line)
			}
			return nil
		},
	}
	addHTTPFlags(c, &endpoint)
	return c
}
