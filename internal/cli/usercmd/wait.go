package usercmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"kaasd/internal/admin"
	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/credstore"
	"kaasd/internal/ctxtime"
	"kaasd/internal/health"
	"kaasd/internal/input/duration"
	"kaasd/internal/kafka"
)

const reloadPollInterval = 100 * time.Millisecond

// waitFlags make user add and user set return only once the broker uses the change.
type waitFlags struct {
	enabled bool
	timeout time.Duration
}

func (f *waitFlags) add(c *cobra.Command) {
	c.Flags().BoolVar(&f.enabled, "wait", false, "wait until each broker has loaded the file; with the Kafka API, until each broker accepts the login")
	app.AddDurationFlag(c, &f.timeout, "timeout", 30*time.Second, "how long --wait waits")
}

func (f *waitFlags) validate(c *cobra.Command) error {
	switch {
	case c.Flag("timeout").Changed && !f.enabled:
		return exit.Usagef("--timeout requires --wait")
	case f.timeout <= 0:
		return exit.Usagef("--timeout: %s is not above zero", duration.Format(f.timeout))
	}
	return nil
}

// await runs a wait if --wait is set. Its error says that the change stays.
func (u *userEdit) await(ctx context.Context, wait func(context.Context) error) error {
	if !u.wait.enabled {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, u.wait.timeout)
	defer cancel()
	if err := wait(ctx); err != nil {
		return fmt.Errorf("%s, but --wait failed: %w", u.Out.Applied, err)
	}
	return nil
}

// awaitReload waits until the active credentials of every live broker are those of the file at path.
func (u *userEdit) awaitReload(ctx context.Context, h *client.HTTP, path string) error {
	var last error
	for {
		lacking, err := checkLoaded(ctx, h, path)
		if len(lacking) > 0 {
			u.NoteOnce(fmt.Sprintf("waiting for %s to load the change (each broker reads its own copy of the file)", health.NameBrokers(lacking)))
			err = fmt.Errorf("the change has not reached %s (copy %s there)", health.NameBrokers(lacking), path)
		}
		if err == nil || exit.Code(err) == exit.Rejected {
			return err
		}
		if last == nil || ctx.Err() == nil { // prefer the broker's reason to our own deadline
			last = err
		}
		if !ctxtime.Sleep(ctx, reloadPollInterval) {
			return fmt.Errorf("after %s: %w", duration.Format(u.wait.timeout), last)
		}
	}
}

// checkLoaded reads the file each time, because another command may change it meanwhile. Once the broker
// has loaded it, checkLoaded returns the other brokers that have not.
func checkLoaded(ctx context.Context, h *client.HTTP, path string) (lacking []kafka.BrokerID, err error) {
	var status admin.Status
	if _, err := h.GetJSON(ctx, "/v1/status?brokers=all", &status); err != nil {
		return nil, err
	}
	active, file := status.Credentials, readSnapshot(path)
	switch {
	case file != nil && file.SHA256 == active.SHA256:
		return active.LackingBrokers, nil
	case active.File == "":
		return nil, errors.New("the broker at " + h.URL + " has no credentials file (set credentials.file, or select another broker with --http)")
	case active.Error != "":
		return nil, fmt.Errorf("the broker at %s cannot load %s: %s", h.URL, active.File, active.Error)
	}
	return nil, fmt.Errorf("the broker at %s has other content in %s (check --file and --http)", h.URL, active.File)
}

// readSnapshot returns nil for a credentials file that is missing or invalid.
func readSnapshot(path string) *credstore.Snapshot {
	data, err := credstore.Read(path)
	if err != nil {
		return nil
	}
	snapshot, _, _ := credstore.Parse(data)
	return snapshot
}
