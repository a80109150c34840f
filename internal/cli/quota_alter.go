package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/textfile"
)

const quotaKeysHelp = `

Each key has a short name and a Kafka name:
  produce     producer_byte_rate        bytes per second: 1048576, 1MiB, 10MB (decimal)
  fetch       consumer_byte_rate        bytes per second
  request     request_percentage        percentage of one thread's time: 50%
  mutation    controller_mutation_rate  partitions created or deleted per second: 10/s
  connection  connection_creation_rate  new connections per second from one IP: 10/s

By default kaasd enforces only the produce and fetch quotas of named users, and
stores their request quota without enforcing it. For all keys and entities, start
the broker with --quota-model kafka.`

const dryRunUsage = "validate the changes without applying them"

// quotaAlter implements quota set and quota unset.
type quotaAlter struct {
	*app
	parse  func(arg string, e clientquota.Entity) (clientquota.Change, error)
	kafka  client.Options
	dryRun bool
}

func newQuotaSet(a *app) *cobra.Command {
	q := &quotaAlter{app: a, parse: parseSet}
	return q.bind(&cobra.Command{
		Use:     "set KEY=VALUE...",
		Short:   "set quotas for a user, client ID or IP address",
		Long:    "Set quotas for a user, client ID or IP address." + quotaKeysHelp,
		Example: "  kaasd quota set --user alice produce=10MiB fetch=20MiB",
	})
}

func newQuotaUnset(a *app) *cobra.Command {
	q := &quotaAlter{app: a, parse: parseUnset}
	return q.bind(&cobra.Command{
		Use:     "unset KEY...",
		Short:   "remove quotas from a user, client ID or IP address",
		Long:    "Remove quotas from a user, client ID or IP address." + quotaKeysHelp,
		Example: "  kaasd quota unset --user alice produce fetch",
	})
}

func (q *quotaAlter) bind(c *cobra.Command) *cobra.Command {
	addKafkaFlags(c, &q.kafka)
	addEntityFlags(c)
	c.Flags().BoolVar(&q.dryRun, "dry-run", false, dryRunUsage)
	c.RunE = func(c *cobra.Command, args []string) error {
		alt, err := q.parseArgs(c, args)
		if err != nil {
			return err
		}
		return q.apply(c.Context(), alt)
	}
	return c
}

func (q *quotaAlter) parseArgs(c *cobra.Command, args []string) (alt clientquota.Alteration, err error) {
	switch alt.Entity, err = entityFromFlags(c); {
	case err != nil:
		return alt, err
	case len(alt.Entity) == 0:
		return alt, exit.Usagef("missing entity (use --user, --client-id, --ip, --user-default, --client-default or --ip-default)")
	case len(args) == 0:
		return alt, exit.Usagef("missing quota key (example: %s)", strings.TrimSpace(c.Example))
	}
	for _, arg := range args {
		change, err := q.parse(arg, alt.Entity)
		if err != nil {
			return alt, exit.Wrap(exit.Usage, err)
		}
		if slices.ContainsFunc(alt.Changes, func(other clientquota.Change) bool { return other.Key == change.Key }) {
			return alt, exit.Usagef("duplicate quota key %s", change.Key)
		}
		alt.Changes = append(alt.Changes, change)
	}
	return alt, nil
}

func parseSet(arg string, e clientquota.Entity) (change clientquota.Change, err error) {
	name, text, ok := strings.Cut(arg, "=")
	if !ok {
		return change, fmt.Errorf("%q is not KEY=VALUE (such as produce=10MiB)", arg)
	}
	key, err := parseQuotaKey(name)
	if err != nil {
		return change, err
	}
	limit, err := key.Parse(text)
	if err != nil {
		return change, fmt.Errorf("%s: %w", key.Name, err)
	}
	if limit <= 0 {
		return change, fmt.Errorf("%s=%s: a quota must be positive (to remove it, run kaasd quota unset %s %s)", key.Name, text, e.Flags(), key.Short)
	}
	return clientquota.Change{Key: key.Name, New: &limit}, nil
}

func parseUnset(arg string, _ clientquota.Entity) (clientquota.Change, error) {
	key, err := parseQuotaKey(arg)
	return clientquota.Change{Key: key.Name}, err
}

func parseQuotaKey(name string) (clientquota.Key, error) {
	key, ok := clientquota.Lookup(name)
	if ok {
		return key, nil
	}
	var names []string
	for _, k := range clientquota.Keys {
		names = append(names, k.Short, k.Name)
	}
	return key, fmt.Errorf("unknown quota key %q%s", name, textfile.DidYouMean(name, names, "use produce, fetch, request, mutation or connection"))
}

// apply sends the alteration and prints the limits before and after it.
func (q *quotaAlter) apply(ctx context.Context, alt clientquota.Alteration) error {
	cluster, err := q.connect(ctx, q.kafka)
	if err != nil {
		return err
	}
	defer cluster.Close()
	before, err := cluster.QuotaValues(ctx, alt.Entity)
	if err != nil {
		return err
	}
	if err := cluster.AlterQuota(ctx, alt, q.dryRun); err != nil {
		return err
	}
	after := before
	if !q.dryRun {
		q.out.applied = fmt.Sprintf("the quotas of %s were changed", alt.Entity)
		if after, err = cluster.QuotaValues(ctx, alt.Entity); err != nil {
			return err
		}
	}
	fromFile := map[string]bool{}
	for i := range alt.Changes {
		c := &alt.Changes[i]
		c.Old = before.Get(c.Key)
		// Removing an override can expose a base quota. An unchanged value is
		// ignored, because other brokers apply changes asynchronously.
		if v := after.Get(c.Key); c.New == nil && v != nil && *v != before[c.Key] {
			c.New, fromFile[c.Key] = v, true
		}
	}
	if q.json() {
		return q.printJSON(map[string]any{"entity": alt.Entity, "changes": alt.Changes, "applied": !q.dryRun})
	}
	printAlteration(q.out, alt, q.dryRun, fromFile)
	return nil
}

// printAlteration prints the entity and one "old -> new" line per key. fromFile
// holds the keys whose new value is a base quota.
func printAlteration(w io.Writer, alt clientquota.Alteration, dryRun bool, fromFile map[string]bool) {
	width := 0
	for _, c := range alt.Changes {
		width = max(width, len(formatLimit(c.Key, c.Old, "none")))
	}
	var rows [][]string
	for _, c := range alt.Changes {
		text := fmt.Sprintf(" %-*s -> %s", width, formatLimit(c.Key, c.Old, "none"), formatLimit(c.Key, c.New, "none"))
		switch {
		case dryRun:
			text += "   (not applied: --dry-run)"
		case fromFile[c.Key]:
			text += "   (from the credentials file)"
		}
		rows = append(rows, []string{c.Key, text})
	}
	fmt.Fprintln(w, output.Printable(alt.Entity.String()))
	output.Table(w, "  ", rows)
}
