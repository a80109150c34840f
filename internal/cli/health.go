package cli

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
)

// healthTimeout is short because health checks are retried.
const healthTimeout = 2 * time.Second

type healthCommand struct {
	*app
	kafka    client.Options
	http     client.HTTPOptions
	useKafka bool
}

func newHealth(a *app) *cobra.Command {
	h := &healthCommand{app: a}
	c := &cobra.Command{Use: "health", Short: "exit with 0 if the broker is ready, and with 1 otherwise", Args: noArgs, RunE: h.run}
	addHTTPFlags(c, &h.http)
	addKafkaFlags(c, &h.kafka)
	c.Flags().BoolVar(&h.useKafka, "kafka", false, "check the Kafka listener instead of /readyz")
	return c
}

func (h *healthCommand) run(c *cobra.Command, _ []string) error {
	ready, detail, err := h.probe(c.Context())
	switch {
	case exit.Code(err) == exit.Unreachable: // Docker's HEALTHCHECK expects 0 or 1
		return exit.Wrap(exit.Failed, err)
	case err != nil:
		return err
	case h.json():
		err = h.printJSON(map[string]any{"ready": ready, "detail": detail})
	default:
		h.printLine("%s", detail)
	}
	if !ready {
		return errors.Join(err, exit.Silent(exit.Failed))
	}
	return err
}

func (h *healthCommand) probe(ctx context.Context) (ready bool, detail string, err error) {
	if h.useKafka {
		cluster, err := h.connect(ctx, h.kafka)
		if err != nil {
			return false, "", err
		}
		cluster.Close()
		return true, "ready", nil
	}
	endpoint, err := h.httpClient(h.http)
	if err != nil {
		return false, "", err
	}
	resp, err := endpoint.Get(ctx, "/readyz", healthTimeout)
	return resp.Status == http.StatusOK, resp.Summary(), err
}
