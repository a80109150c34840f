package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/output"
)

type topicDescribe struct {
	*app
	kafka      client.Options
	allConfigs bool
}

func newTopicDescribe(a *app) *cobra.Command {
	t := &topicDescribe{app: a}
	c := &cobra.Command{
		Use:     "describe NAME",
		Short:   "show the partitions, offsets and configs of a topic",
		Example: "  kaasd topic describe orders --all-configs",
		Args:    oneArg("NAME"),
		RunE:    func(c *cobra.Command, args []string) error { return t.run(c.Context(), args[0]) },
	}
	addKafkaFlags(c, &t.kafka)
	c.Flags().BoolVar(&t.allConfigs, "all-configs", false, "also show the configs that the topic inherits")
	return c
}

func (t *topicDescribe) run(ctx context.Context, name string) error {
	cluster, err := t.connect(ctx, t.kafka)
	if err != nil {
		return err
	}
	defer cluster.Close()
	partitions, err := cluster.Partitions(ctx, name)
	if err != nil {
		return err
	}
	configs, err := cluster.TopicConfigs(ctx, name)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.note("the configs are not shown: they require DescribeConfigs on the topic")
		err = nil
	}
	configs = slices.DeleteFunc(configs, func(c client.TopicConfig) bool { return !t.allConfigs && c.Source != "topic" })
	errs := []error{err}
	rows := [][]string{{"PARTITION", "LEADER", "REPLICAS", "ISR", "START", "STABLE", "END"}}
	for _, p := range partitions {
		errs = append(errs, p.Err)
		rows = append(rows, []string{fmt.Sprint(p.Index), orDash(int64(p.Leader)), joinIDs(p.Replicas), joinIDs(p.ISR),
			orDash(p.Start), orDash(p.Stable), orDash(p.End)})
	}
	tenant := nameOwners(ctx, cluster).OwnerOf(name)
	if t.json() {
		described := map[string]any{"name": name, "partitions": partitions, "configs": configs}
		if tenant != "" {
			described["tenant"] = tenant
		}
		return errors.Join(append(errs, t.printJSON(described))...)
	}
	if tenant != "" {
		t.printLine("topic %s of tenant %s", name, tenant)
		t.printLine("")
	}
	output.Table(t.out, "", rows)
	if len(configs) > 0 {
		rows = [][]string{{"CONFIG", "VALUE", "SOURCE"}}
		for _, c := range configs {
			rows = append(rows, []string{c.Key, c.Value, c.Source})
		}
		t.printLine("")
		output.Table(t.out, "", rows)
	}
	return errors.Join(errs...)
}

// orDash formats a number that is negative if it is unknown.
func orDash(n int64) string {
	if n < 0 {
		return "-"
	}
	return fmt.Sprint(n)
}

func joinIDs(ids []int32) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ",")
}
