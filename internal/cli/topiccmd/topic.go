// Package topiccmd implements "kaasd topic" and "kaasd perf".
package topiccmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/input/configunit"
)

// topicCommand implements topic list, create and delete.
type topicCommand struct {
	*app.App
	kafka      client.Options
	partitions int32
	replicas   int16
	configs    []string
	mayExist   bool
	change     app.ChangeFlags
}

// NewTopic returns the command "kaasd topic".
func NewTopic(a *app.App) *cobra.Command {
	t := &topicCommand{App: a}
	list := &cobra.Command{
		Use:   "list",
		Short: "list topics with their sizes, except internal ones",
		Long: `List topics, except internal ones. SIZE has the bytes of one replica. It is -
for an import, or if a leader has not responded in 5 s. A login that may not see
sizes gets the list without that column, and the broker logs the denial. In
JSON, an unknown size_bytes is omitted.` + app.TenantColumnHelp,
		Args: app.NoArgs,
		RunE: t.list,
	}
	create := &cobra.Command{
		Use:   "create NAME...",
		Short: "create topics",
		Long: `Create topics. --if-not-exists changes neither the partitions nor the configs of
a topic that exists.`,
		Args:    app.AtLeastOne("NAME"),
		RunE:    t.create,
		Example: "  kaasd topic create orders --partitions 3 --config retention.ms=1d --config retention.bytes=1GiB",
	}
	create.Flags().Int32Var(&t.partitions, "partitions", -1, "number of partitions; -1 uses the broker's default")
	create.Flags().Int16Var(&t.replicas, "replication-factor", -1, "number of replicas; -1 uses the broker's default")
	create.Flags().StringArrayVar(&t.configs, "config", nil, configUsage)
	create.Flags().BoolVar(&t.mayExist, "if-not-exists", false, "succeed if a topic exists, and leave it unchanged")
	remove := &cobra.Command{
		Use: "delete NAME...", Short: "delete topics, their records and the groups' offsets in them", Args: app.AtLeastOne("NAME"), RunE: t.delete,
		Example: "  kaasd topic delete orders --yes",
	}
	t.change.Bind(remove)
	c := app.Group(a, "topic", "manage, write and read topics on kaasd or any Kafka cluster", list, create, remove)
	c.Long = `Manage, write and read topics on kaasd or any Kafka cluster, also in a
namespace.` + app.ChangesHelp
	for _, child := range c.Commands() {
		app.AddKafkaFlags(child, &t.kafka)
	}
	c.AddCommand(newTopicDescribe(a), newTopicAlter(a), newTopicTrim(a), newTopicProduce(a), newTopicConsume(a), newTopicCopy(a))
	c.Example = `  kaasd topic create copy --partitions 6
  kaasd topic consume orders -o json | kaasd topic produce copy --format json --by-key`
	return c
}

func (t *topicCommand) list(c *cobra.Command, _ []string) error {
	cluster, err := t.Connect(c.Context(), t.kafka)
	if err != nil {
		return err
	}
	defer cluster.Close()
	topics, err := cluster.TopicsWithSizes(c.Context())
	if err != nil {
		return err
	}
	owners := app.NameOwners(c.Context(), cluster)
	for i := range topics {
		topics[i].Tenant = owners.OwnerOf(topics[i].Name)
	}
	switch {
	case t.WantsJSON():
		return t.PrintJSON(map[string]any{"topics": topics})
	case len(topics) == 0:
		t.Note("no topics")
	default:
		rows := [][]string{{"TOPIC", "PARTITIONS", "REPLICAS"}}
		var tenants []string
		for _, topic := range topics {
			rows = append(rows, []string{topic.Name, fmt.Sprint(topic.Partitions), fmt.Sprint(topic.Replicas)})
			tenants = append(tenants, topic.Tenant)
		}
		output.Table(t.Out, "", withSizeColumn(app.WithTenantColumn(rows, tenants), topics))
	}
	return nil
}

// withSizeColumn appends a column to a table with a header, unless no size is known.
func withSizeColumn(rows [][]string, topics []client.Topic) [][]string {
	if !slices.ContainsFunc(topics, func(t client.Topic) bool { return t.Size != nil }) {
		return rows
	}
	rows[0] = append(rows[0], "SIZE")
	for i, t := range topics {
		rows[i+1] = append(rows[i+1], sizeOrDash(t.Size))
	}
	return rows
}

const configUsage = "topic config as `KEY=VALUE`, such as retention.ms=1d or segment.bytes=100MiB; may be repeated"

// parseConfigs parses the values of --config, and converts their units to Kafka's numbers.
func parseConfigs(pairs []string) (map[string]*string, error) {
	configs := map[string]*string{}
	for _, pair := range pairs {
		key, value, ok := strings.Cut(pair, "=")
		switch {
		case !ok || key == "":
			return nil, exit.Usagef("--config: %q is not KEY=VALUE (such as retention.ms=1d)", pair)
		case configs[key] != nil:
			return nil, exit.Usagef("--config: duplicate key %s", key)
		}
		value, err := configunit.Parse(key, value)
		if err != nil {
			return nil, exit.Usagef("--config: %s: %w", key, err)
		}
		configs[key] = &value
	}
	return configs, nil
}

func (t *topicCommand) create(c *cobra.Command, names []string) error {
	configs, err := parseConfigs(t.configs)
	if err != nil {
		return err
	}
	cluster, err := t.Connect(c.Context(), t.kafka)
	if err != nil {
		return err
	}
	defer cluster.Close()
	noteFlushConfigs(t.App, c.Context(), cluster, configs)
	// If a limit leaves room for only some of the topics, the first ones must get it.
	limit := 1
	shape := client.Topic{Partitions: t.partitions, Replicas: t.replicas}
	if len(names) > client.MaxChanges && cluster.CanCreateAll(c.Context(), names, shape, configs) {
		limit = client.MaxChanges
	}
	return t.ForEach("topic", names, "created", limit, func(name string) error {
		err := cluster.CreateTopic(c.Context(), client.Topic{Name: name, Partitions: t.partitions, Replicas: t.replicas}, configs)
		if t.mayExist && errors.Is(err, kerr.TopicAlreadyExists) {
			return app.UnchangedError{Cause: fmt.Errorf("topic %s exists, and keeps its partitions and configs", name)}
		}
		return err
	})
}

func (t *topicCommand) delete(c *cobra.Command, names []string) error {
	cluster, err := t.Connect(c.Context(), t.kafka)
	if err != nil {
		return err
	}
	defer cluster.Close()
	unprotected, protectedErr := t.checkUse(c.Context(), cluster, names)
	if t.change.DryRun {
		found, err := t.previewDeletion(c.Context(), cluster, unprotected, t.Out)
		t.Note("not applied: --dry-run")
		return errors.Join(protectedErr, err, t.PrintDryDeletion(found))
	}
	if !t.change.Yes {
		if app.IsTerminal(t.In) {
			_, _ = t.previewDeletion(c.Context(), cluster, unprotected, t.Err) // the deletion reports the errors
		}
		if err := t.Confirm(fmt.Sprintf("delete %s on %s", strings.Join(names, ", "), cluster.Address)); err != nil {
			return err
		}
	}
	return t.ForEach("topic", names, "deleted", client.MaxChanges, func(name string) error {
		return cluster.DeleteTopic(c.Context(), name)
	})
}

// checkUse warns about the topics that other tenants import, and returns an error for the protected ones.
func (t *topicCommand) checkUse(ctx context.Context, cluster *client.Cluster, names []string) (unprotected []string, err error) {
	for name, r := range client.ReadEach(ctx, names, cluster.TopicUse) {
		if app.IsUnreachable(r.Err) { // a deletion needs no DescribeConfigs, so other errors do not count
			return nil, r.Err
		}
		use := r.Value
		if len(use.Importers) > 0 {
			t.Note("warning: topic %s is imported by tenant %s", name, strings.Join(use.Importers, ", "))
		}
		if !use.Protected {
			unprotected = append(unprotected, name)
			continue
		}
		err = errors.Join(err, exit.Errorf(exit.Rejected,
			"topic %q is protected (first take it off its tenant's list, with --protected or --unset protected of kaasd tenant set)", name))
	}
	return unprotected, err
}

// previewDeletion shows the size of each topic, and returns those that exist.
func (t *topicCommand) previewDeletion(ctx context.Context, cluster *client.Cluster, names []string, w io.Writer) (found []string, err error) {
	rows := [][]string{{"TOPIC", "PARTITIONS", "RECORDS (AT MOST)"}}
	for name, r := range client.ReadEach(ctx, names, cluster.Partitions) {
		if r.Err != nil {
			err = errors.Join(err, r.Err)
			continue
		}
		partitions := r.Value
		size := fmt.Sprint(countOffsets(partitions))
		if slices.ContainsFunc(partitions, func(p client.Partition) bool { return p.Err != nil }) {
			size = "unknown"
		}
		found = append(found, name)
		rows = append(rows, []string{name, fmt.Sprint(len(partitions)), size})
	}
	if len(found) > 0 && !(t.WantsJSON() && t.change.DryRun) {
		output.Table(w, "", rows)
	}
	return found, err
}
