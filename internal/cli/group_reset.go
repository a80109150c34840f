package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
)

type groupReset struct {
	*app
	kafka  client.Options
	change changeFlags
	to     client.Position
	topics []string
	share  bool
}

type offsetChange struct {
	client.TopicPartition
	Old     *int64 `json:"old"`
	New     int64  `json:"new"`
	Applied bool   `json:"applied"`
}

func newGroupReset(a *app) *cobra.Command {
	g := &groupReset{app: a}
	c := &cobra.Command{
		Use:   "reset NAME",
		Short: "change the offsets of a group without members",
		Long: `Change the offsets of a group without members. The command shows the old and new
offsets and asks for confirmation. With --topic, it also creates a new group.

` + client.PositionHelp("--to", "+N, -N                N offsets after or before the group's offset"),
		Example: "  kaasd group reset billing --to earliest --dry-run\n  kaasd group reset billing --topic orders:0,2 --to -100",
		Args:    oneArg("NAME"),
		RunE:    func(c *cobra.Command, args []string) error { return g.run(c.Context(), args[0]) },
	}
	addKafkaFlags(c, &g.kafka)
	g.change.bind(c)
	c.Flags().Var(&g.to, "to", "new position (required)")
	c.Flags().StringArrayVar(&g.topics, "topic", nil, "`TOPIC` or TOPIC:PARTITION,...; may be repeated (default all partitions with an offset)")
	c.Flags().BoolVar(&g.share, "share", false, "create a new group as a share group")
	completeFlag(c, "to", "earliest", "latest")
	return c
}

func (g *groupReset) run(ctx context.Context, name string) error {
	if g.to.String() == "" {
		return exit.Usagef("--to is required (such as --to earliest)")
	}
	selected, err := parseTopicPartitions(g.topics)
	if err != nil {
		return err
	}
	cluster, err := g.connect(ctx, g.kafka)
	if err != nil {
		return err
	}
	defer cluster.Close()
	target, current, err := g.find(ctx, cluster, name)
	if err != nil {
		return err
	}
	if len(selected) == 0 {
		for p := range current {
			selected[p.Topic] = append(selected[p.Topic], p.Partition)
		}
	}
	if len(selected) == 0 {
		return exit.Usagef("group %s has no offsets (select partitions with --topic)", name)
	}
	changes, err := g.plan(ctx, cluster, selected, current)
	if err != nil {
		return err
	}
	return g.apply(ctx, cluster, target, changes)
}

// parseTopicPartitions maps each topic to its partitions, or to none for all of them.
func parseTopicPartitions(values []string) (map[string][]int32, error) {
	selected := map[string][]int32{}
	for _, value := range values {
		topic, list, hasList := strings.Cut(value, ":")
		if _, duplicate := selected[topic]; duplicate {
			return nil, exit.Usagef("--topic: duplicate topic %s", topic)
		}
		selected[topic] = nil
		if !hasList {
			continue
		}
		for text := range strings.SplitSeq(list, ",") {
			index, err := strconv.ParseUint(text, 10, 31)
			if err != nil {
				return nil, exit.Usagef("--topic: %q is not TOPIC or TOPIC:PARTITION,... (such as orders:0,2)", value)
			}
			selected[topic] = append(selected[topic], int32(index))
		}
	}
	return selected, nil
}

// find returns the group, which may be new, and its offsets.
func (g *groupReset) find(ctx context.Context, cluster *client.Cluster, name string) (client.Group, client.Offsets, error) {
	found := client.Group{Name: name}
	groups, err := cluster.Groups(ctx)
	if err != nil {
		return found, nil, err
	}
	i := slices.IndexFunc(groups, func(g client.Group) bool { return g.Name == name })
	switch {
	case i < 0 && len(g.topics) == 0:
		return found, nil, unknownGroup(cluster, name)
	case i < 0:
		g.note("group %s does not exist yet", name)
		_, err := cluster.GroupOffsets(ctx, found) // waits for the coordinator
		if g.share {
			found.Type = "share"
		}
		return found, nil, err
	case groups[i].IsActive():
		return found, nil, activeGroup(groups[i])
	case g.share && !groups[i].IsShare():
		return found, nil, exit.Usagef("--share: %s is a %s group", name, groups[i].Type)
	}
	offsets, err := cluster.GroupOffsets(ctx, groups[i])
	return groups[i], offsets, err
}

func (g *groupReset) plan(ctx context.Context, cluster *client.Cluster, selected map[string][]int32, current client.Offsets) ([]offsetChange, error) {
	var changes []offsetChange
	for _, topic := range slices.Sorted(maps.Keys(selected)) {
		partitions, err := cluster.SelectPartitions(ctx, topic, selected[topic])
		if err != nil {
			return nil, err
		}
		locations, err := cluster.Locate(ctx, g.to, partitions, func(p client.Partition) int64 { return current[p.Key()] })
		if err != nil {
			return nil, err
		}
		g.noteAll(client.OutsideNotes("--to "+g.to.String(), locations))
		for i, p := range partitions {
			change := offsetChange{TopicPartition: p.Key(), New: locations[i].Offset}
			if old, ok := current[p.Key()]; ok {
				change.Old = &old
			} else if g.to.IsRelative() {
				return nil, exit.Usagef("--to %s: the group has no offset for %s", &g.to, p)
			}
			changes = append(changes, change)
		}
	}
	return changes, nil
}

func (g *groupReset) apply(ctx context.Context, cluster *client.Cluster, target client.Group, changes []offsetChange) error {
	offsets := client.Offsets{}
	rows := [][]string{{"TOPIC", "PARTITION", "OLD", "NEW"}}
	for _, c := range changes {
		offsets[c.TopicPartition] = c.New
		rows = append(rows, []string{c.Topic, fmt.Sprint(c.Partition), optional(c.Old), fmt.Sprint(c.New)})
	}
	approved, err := g.approve(g.change, fmt.Sprintf("reset the offsets of %s on %s", target.Name, cluster.Address), rows)
	if err != nil {
		return err
	}
	var changed []client.TopicPartition
	if approved {
		changed, err = cluster.SetGroupOffsets(ctx, target, offsets)
	}
	if len(changed) > 0 {
		g.out.applied = fmt.Sprintf("reset %s of group %s", output.Count(len(changed), "offset", "offsets"), target.Name)
	}
	if g.json() {
		for i, c := range changes {
			changes[i].Applied = slices.Contains(changed, c.TopicPartition)
		}
		return errors.Join(err, g.printJSON(map[string]any{"group": target.Name, "changes": changes, "applied": approved && err == nil}))
	}
	if len(changed) > 0 {
		g.printLine("%s", g.out.applied)
	}
	return err
}
