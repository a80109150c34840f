package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
)

// topicCommand implements topic list, create and delete.
type topicCommand struct {
	*app
	kafka      client.Options
	partitions int32
	replicas   int16
	configs    []string
	yes        bool
}

func newTopic(a *app) *cobra.Command {
	t := &topicCommand{app: a}
	list := &cobra.Command{Use: "list", Short: "list topics", Args: noArgs, RunE: t.list}
	create := &cobra.Command{
		Use: "create NAME...", Short: "create topics", Args: atLeastOne("NAME"), RunE: t.create,
		Example: "  kaasd topic create orders --partitions 3 --config retention.ms=3600000",
	}
	create.Flags().Int32Var(&t.partitions, "partitions", -1, "number of partitions; -1 uses the broker's default")
	create.Flags().Int16Var(&t.replicas, "replication-factor", -1, "number of replicas; -1 uses the broker's default")
	create.Flags().StringArrayVar(&t.configs, "config", nil, "topic configuration as `KEY=VALUE`; may be repeated")
	remove := &cobra.Command{
		Use: "delete NAME...", Short: "delete topics and their records", Args: atLeastOne("NAME"), RunE: t.delete,
		Example: "  kaasd topic delete orders --yes",
	}
	remove.Flags().BoolVar(&t.yes, "yes", false, "do not ask for confirmation")
	c := group(a, "topic", "manage topics on kaasd or any Kafka cluster", list, create, remove)
	for _, child := range c.Commands() {
		addKafkaFlags(child, &t.kafka)
	}
	return c
}

func (t *topicCommand) list(c *cobra.Command, _ []string) error {
	cluster, err := t.connect(c.Context(), t.kafka)
	if err != nil {
		return err
	}
	defer cluster.Close()
	switch topics, err := cluster.Topics(c.Context()); {
	case err != nil:
		return err
	case t.json():
		return t.printJSON(map[string]any{"topics": topics})
	case len(topics) == 0:
		t.note("no topics")
	default:
		rows := [][]string{{"TOPIC", "PARTITIONS", "REPLICAS"}}
		for _, topic := range topics {
			rows = append(rows, []string{topic.Name, fmt.Sprint(topic.Partitions), fmt.Sprint(topic.Replicas)})
		}
		output.Table(t.out, "", rows)
	}
	return nil
}

func (t *topicCommand) create(c *cobra.Command, names []string) error {
	configs := map[string]*string{}
	for _, pair := range t.configs {
		key, value, ok := strings.Cut(pair, "=")
		switch {
		case !ok || key == "":
			return exit.Usagef("--config: %q is not KEY=VALUE (such as retention.ms=3600000)", pair)
		case configs[key] != nil:
			return exit.Usagef("--config: duplicate key %s", key)
		}
		configs[key] = &value
	}
	cluster, err := t.connect(c.Context(), t.kafka)
	if err != nil {
		return err
	}
	defer cluster.Close()
	return t.forEach(names, "created", func(name string) error {
		return cluster.CreateTopic(c.Context(), client.Topic{Name: name, Partitions: t.partitions, Replicas: t.replicas}, configs)
	})
}

func (t *topicCommand) delete(c *cobra.Command, names []string) error {
	cluster, err := t.connect(c.Context(), t.kafka)
	if err != nil {
		return err
	}
	defer cluster.Close()
	if !t.yes {
		if err := t.confirm(fmt.Sprintf("delete %s on %s", strings.Join(names, ", "), cluster.Address)); err != nil {
			return err
		}
	}
	return t.forEach(names, "deleted", func(name string) error { return cluster.DeleteTopic(c.Context(), name) })
}

// forEach changes each topic and prints those that succeed. It continues after a
// rejection, but not after losing the broker.
func (t *topicCommand) forEach(names []string, verb string, change func(name string) error) error {
	changed := []string{}
	var errs []error
	for _, name := range names {
		err := change(name)
		errs = append(errs, err)
		if err == nil {
			changed = append(changed, name)
			t.out.applied = verb + " " + strings.Join(changed, ", ")
		} else if exit.Code(err) == exit.Unreachable {
			break
		}
	}
	if t.json() {
		return errors.Join(append(errs, t.printJSON(map[string]any{verb: changed}))...)
	}
	for _, name := range changed {
		t.printLine("%s topic %s", verb, name)
	}
	return errors.Join(errs...)
}
