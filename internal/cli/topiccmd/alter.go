package topiccmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/input/textfile"
)

type topicAlter struct {
	*app.App
	kafka       client.Options
	change      app.ChangeFlags
	set, remove []string
	partitions  int32
}

// topicChange is a change of a config or of the number of partitions.
type topicChange struct {
	Key string  `json:"key"`
	Old string  `json:"old"`
	New *string `json:"new"` // nil for the broker's value
}

const partitionsKey = "partitions"

// irreversibleKeys delete records, or move keys to other partitions.
var irreversibleKeys = append([]string{partitionsKey}, retentionKeys...)

func newTopicAlter(a *app.App) *cobra.Command {
	t := &topicAlter{App: a}
	c := &cobra.Command{
		Use:   "alter NAME",
		Short: "change the configs of a topic, or add partitions",
		Long: `Change the configs of a topic, or add partitions. The command asks for
confirmation before it adds partitions, deletes a config, or changes retention
or the cleanup policy. It first says if the change ends an exemption from a
total retention, with the sizes that the login may see.`,
		Example: "  kaasd topic alter orders --config retention.ms=1d --partitions 6 --dry-run",
		Args:    app.OneArg("NAME"),
		RunE:    t.run,
	}
	app.AddKafkaFlags(c, &t.kafka)
	t.change.Bind(c)
	c.Flags().StringArrayVar(&t.set, "config", nil, configUsage)
	c.Flags().StringArrayVar(&t.remove, "delete-config", nil, "`KEY` that returns to the broker's value; may be repeated")
	c.Flags().Int32Var(&t.partitions, "partitions", 0, "new total number of partitions")
	return c
}

func (t *topicAlter) run(c *cobra.Command, args []string) error {
	ctx, name := c.Context(), args[0]
	configs, err := parseConfigs(t.set)
	if err != nil {
		return err
	}
	for _, key := range t.remove {
		if configs[key] != nil {
			return exit.Usagef("%s is in both --config and --delete-config", key)
		}
		configs[key] = nil
	}
	if c.Flags().Changed("partitions") && t.partitions < 1 {
		return exit.Usagef("--partitions must be at least 1")
	}
	if len(configs) == 0 && t.partitions == 0 {
		return exit.Usagef("nothing to change (use --config, --delete-config or --partitions)")
	}
	cluster, err := t.Connect(ctx, t.kafka)
	if err != nil {
		return err
	}
	defer cluster.Close()
	changes, err := t.plan(ctx, cluster, name, configs)
	if err != nil {
		return err
	}
	// A rejected part must not leave the other one applied.
	if err := t.send(ctx, cluster, name, changes, true); err != nil {
		return err
	}
	t.noteEffects(ctx, cluster, name, changes)
	t.noteEndedExemption(ctx, cluster, name, changes)
	noteFlushConfigs(t.App, ctx, cluster, configs)
	apply, err := t.approveChanges(cluster, name, changes)
	if err != nil {
		return err
	}
	if apply {
		if err := t.send(ctx, cluster, name, changes, false); err != nil {
			return err
		}
		t.Out.Applied = "altered " + name
	}
	if t.WantsJSON() {
		return t.PrintJSON(map[string]any{"name": name, "changes": changes, "applied": !t.change.DryRun})
	}
	if apply {
		t.PrintLine("altered topic %s", name)
	}
	return nil
}

// plan omits what the topic already has.
func (t *topicAlter) plan(ctx context.Context, cluster *client.Cluster, name string, configs map[string]*string) ([]topicChange, error) {
	count, err := cluster.PartitionCount(ctx, name)
	if err != nil {
		return nil, err
	}
	var current []client.TopicConfig
	if len(configs) > 0 {
		if current, err = cluster.TopicConfigs(ctx, name); err != nil {
			return nil, err
		}
	}
	var known []string
	for _, c := range current {
		known = append(known, c.Key)
	}
	changes := []topicChange{}
	for _, key := range slices.Sorted(maps.Keys(configs)) {
		old, value := client.FindConfig(current, key), configs[key]
		isSet := old.Source == "topic"
		switch {
		case old.Key == "" && (value == nil || key == partitionsKey): // the broker validates other new keys
			return nil, exit.Usagef("unknown config %q%s", key, textfile.DidYouMean(key, known, "see kaasd topic describe --all-configs"))
		case value == nil && !isSet, value != nil && isSet && *value == old.Value:
		default:
			changes = append(changes, topicChange{key, old.Value, value})
		}
	}
	if t.partitions > 0 && t.partitions != count {
		changes = append(changes, topicChange{partitionsKey, fmt.Sprint(count), new(fmt.Sprint(t.partitions))})
	}
	return changes, nil
}

func (t *topicAlter) approveChanges(cluster *client.Cluster, name string, changes []topicChange) (bool, error) {
	if len(changes) == 0 {
		t.Note("topic %s already has these values", name)
		return false, nil
	}
	rows := [][]string{{"KEY", "OLD", "NEW"}}
	ask := false
	for _, c := range changes {
		value := "(the broker's value)"
		if c.New != nil {
			value = app.WithUnit(c.Key, *c.New)
		}
		rows = append(rows, []string{c.Key, app.WithUnit(c.Key, c.Old), value})
		ask = ask || c.New == nil || slices.Contains(irreversibleKeys, c.Key)
	}
	return t.Approve(app.ChangeFlags{DryRun: t.change.DryRun, Yes: t.change.Yes || !ask},
		fmt.Sprintf("alter %s on %s", name, cluster.Address), rows)
}

func (t *topicAlter) send(ctx context.Context, cluster *client.Cluster, name string, changes []topicChange, validateOnly bool) error {
	configs := map[string]*string{}
	for _, c := range changes {
		configs[c.Key] = c.New
	}
	addPartitions := configs[partitionsKey] != nil
	delete(configs, partitionsKey)
	if len(configs) > 0 {
		if err := cluster.AlterTopicConfigs(ctx, name, configs, validateOnly); err != nil {
			return err
		}
	}
	if !addPartitions {
		return nil
	}
	err := cluster.AddPartitions(ctx, name, t.partitions, validateOnly)
	if err != nil && !validateOnly && len(configs) > 0 {
		return errors.Join(err, errors.New("the configs were changed"))
	}
	return err
}
