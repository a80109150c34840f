package clustercmd

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
)

func newClusterUnpin(a *app.App) *cobra.Command {
	var kafka client.Options
	c := &cobra.Command{
		Use:   "unpin TOPIC [PARTITION...]",
		Short: "let the controller place a topic's partitions again",
		Long: `Remove the pins that a reassignment or a replica assignment has set, by default
from all partitions. A partition stays on its broker until brokers join or
leave. A move that has not begun is canceled.

A placed partition is pinned to the first replica of its list. Another broker
leads it while that one is down. A new reassignment moves the pin.
kafka-reassign-partitions.sh --cancel unpins a partition only while it moves.`,
		Example: "  kaasd cluster unpin orders 0 3",
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				return exit.Usagef("missing topic")
			}
			partitions, err := parsePartitions(args[1:])
			if err != nil {
				return err
			}
			cluster, err := a.Connect(c.Context(), kafka)
			if err != nil {
				return err
			}
			defer cluster.Close()
			unpinned, err := cluster.Unpin(c.Context(), args[0], partitions)
			if err != nil && len(unpinned) == 0 {
				return err
			}
			return errors.Join(err, printUnpinned(a, args[0], unpinned))
		},
	}
	app.AddKafkaFlags(c, &kafka)
	return c
}

func parsePartitions(args []string) (partitions []int32, err error) {
	for _, arg := range args {
		index, err := strconv.ParseUint(arg, 10, 31)
		if err != nil {
			return nil, exit.Usagef("%q is not a partition number", arg)
		}
		partitions = append(partitions, int32(index))
	}
	return partitions, nil
}

func printUnpinned(a *app.App, topic string, partitions []int32) error {
	if len(partitions) > 0 {
		a.Out.Applied = fmt.Sprintf("unpinned partitions %v of %s", partitions, topic)
	}
	if a.WantsJSON() {
		return a.PrintJSON(map[string]any{"topic": topic, "unpinned": partitions})
	}
	for _, index := range partitions {
		a.PrintLine("unpinned %s-%d", topic, index)
	}
	if len(partitions) == 0 {
		a.Note("none of the partitions is pinned")
	}
	return nil
}
