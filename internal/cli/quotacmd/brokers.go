package quotacmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"kaasd/internal/admin"
	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
)

// quotaOptions selects the cluster and the brokers that a quota command works on.
type quotaOptions struct {
	kafka    client.Options
	http     client.HTTPOptions
	broker   brokerFlag
	alters   bool // the command changes quotas
	isStored bool // its change reaches all brokers in both models
}

func addQuotaFlags(c *cobra.Command, o *quotaOptions) {
	app.AddKafkaFlags(c, &o.kafka)
	app.AddHTTPFlags(c, &o.http)
	c.Flags().Var(&o.broker, "broker", "broker to send the requests to (default all with --quota-model user, otherwise any one)")
}

// brokerFlag is the value of --broker.
type brokerFlag struct {
	id  *int32
	all bool
}

func (*brokerFlag) Type() string { return "ID|all" }

func (f *brokerFlag) String() string {
	switch {
	case f.all:
		return "all"
	case f.id != nil:
		return strconv.Itoa(int(*f.id))
	}
	return ""
}

func (f *brokerFlag) Set(text string) error {
	if *f = (brokerFlag{all: text == "all"}); f.all {
		return nil
	}
	id, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return fmt.Errorf("%q is not a broker ID or all (for an address, use --bootstrap-server)", text)
	}
	f.id = new(int32(id))
	return nil
}

// selectBrokers returns the brokers to work on, or none if any one will do. In the user
// model each broker has its own overrides. Otherwise one change reaches all brokers.
func selectBrokers(ctx context.Context, cluster *client.Cluster, k client.Kaasd, o quotaOptions) ([]int32, error) {
	if o.broker == (brokerFlag{}) && k.QuotaModel != quotaModelUser {
		return nil, nil
	}
	live, err := cluster.BrokerIDs(ctx)
	shared := o.alters && k.QuotaModel != quotaModelUser || o.isStored
	switch id := o.broker.id; {
	case err != nil:
		return nil, err
	case id != nil && !slices.Contains(live, *id):
		return nil, exit.Usagef("--broker: %d is not one of the live brokers %v", *id, live)
	case len(live) == 1, id == nil && shared:
		return nil, nil
	case id == nil:
		return live, nil
	case o.isStored:
		return nil, exit.Usagef("--broker %d: --for applies to all brokers (omit --broker)", *id)
	case shared:
		return nil, exit.Usagef("--broker %d: this cluster applies every quota change to all brokers (omit --broker)", *id)
	}
	return []int32{*o.broker.id}, nil
}

// eachQuotaTarget calls run for each selected broker. A broker that is unreachable or
// rejects a request does not stop the others.
func eachQuotaTarget(a *app.App, ctx context.Context, o quotaOptions, run func(*quotaTarget) error) error {
	o.kafka.ForStatus = true
	cluster, err := a.Connect(ctx, o.kafka)
	if err != nil {
		return err
	}
	defer cluster.Close()
	k := cluster.Identify(ctx)
	ids, err := selectBrokers(ctx, cluster, k, o)
	if err != nil {
		return err
	}
	if len(ids) == 0 {
		// During a rolling change of quota.model, another broker might not store the change.
		return run(newQuotaTarget(a, ctx, cluster.Via(k), k, o.http))
	}
	var errs []error
	for _, id := range ids {
		broker := cluster.Pin(id)
		err := run(newQuotaTarget(a, ctx, broker, broker.Identify(ctx), o.http))
		errs = append(errs, err)
		if code := exit.Code(err); code != exit.OK && code != exit.Unreachable && code != exit.Rejected {
			break
		}
	}
	return errors.Join(errs...)
}

// jsonResult is what a quota command prints for one broker with -o json.
type jsonResult map[string]any

// printResult prints JSON, or keeps a pinned broker's result for printEachQuotaTarget.
func printResult(a *app.App, t *quotaTarget, result jsonResult) error {
	if t.Pinned == nil {
		return a.PrintJSON(result)
	}
	t.result = result
	return nil
}

// printEachQuotaTarget is eachQuotaTarget for a command that prints a result. Text gets
// a heading for each broker. JSON is the first result, with all of them under "brokers".
func printEachQuotaTarget(a *app.App, ctx context.Context, o quotaOptions, run func(*quotaTarget) error) error {
	var results []jsonResult
	err := eachQuotaTarget(a, ctx, o, func(t *quotaTarget) error {
		if t.Pinned != nil && !a.WantsJSON() {
			a.PrintLine("broker %d:", *t.Pinned)
		}
		err := run(t)
		if t.result != nil {
			t.result["broker"] = *t.Pinned
			results = append(results, t.result)
		}
		return err
	})
	if len(results) == 0 {
		return err
	}
	combined := maps.Clone(results[0])
	combined["brokers"] = results
	return errors.Join(err, a.PrintJSON(combined))
}

// noteQuotaScope explains the figures that one broker of a cluster reports.
func noteQuotaScope(a *app.App, s *admin.Status) {
	switch s.QuotaScope {
	case "broker":
		a.Note("note: this is broker %d of a cluster; usage and limits are per broker", s.NodeID)
	case "cluster":
		a.Note("note: this is broker %d of a cluster; usage is its own, but all brokers share the byte rates of quotas, pools and topic rules", s.NodeID)
	}
}
