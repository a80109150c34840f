package topiccmd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/cli/perf"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/input/bytesize"
	"kaasd/internal/limit/turns"
	"kaasd/internal/quota/usage"
)

const (
	maxPerfBytes = 1 << 50
	maxPerfBatch = 64 << 20
	// minReportedWait is the shortest run in which a client can have waited long enough for the broker to report it.
	minReportedWait = 500 * time.Millisecond
	statusTimeout   = 3 * time.Second
	// A run with keptUpPart of its target rate was not slow, so its waits need no note.
	keptUpPart = 0.9

	perfHelp = `

Progress goes to stderr and the total to stdout. Sizes count record keys and
values. Quotas also count protocol headers, so a throttled rate is slightly below
its quota. If the run is slow although nothing has throttled it, a note names what
kaasd has made it wait for, such as the sync of its writes.`
)

// NewPerf returns the command "kaasd perf".
func NewPerf(a *app.App) *cobra.Command {
	return app.Group(a, "perf", "generate load and measure throughput and throttling", newPerfProduce(a), newPerfConsume(a))
}

func newPerfProduce(a *app.App) *cobra.Command {
	producer := &perf.Producer{RecordSize: 1 << 10, BatchSize: 64 << 10}
	c := &cobra.Command{
		Use:   "produce",
		Short: "produce records and report the rate",
		Long: "Produce random, uncompressed records until --bytes or --duration is reached.\n" +
			"The broker may create a missing topic." + perfHelp,
		Example: `  kaasd perf produce --topic orders --bytes 16MiB
  kaasd perf produce --topic orders --client-id loader --rate 5MiB --duration 1m`,
		PreRunE: func(*cobra.Command, []string) error {
			if producer.Bytes == 0 && producer.Duration == 0 { // would fill the broker's disk
				return exit.Usagef("--bytes or --duration is required (such as --bytes 16MiB)")
			}
			return nil
		},
	}
	c.Flags().Var(sizeFlag{&producer.RecordSize, maxPerfBatch}, "record-size", "size of each record's value")
	c.Flags().Var(sizeFlag{&producer.BatchSize, maxPerfBatch}, "batch-size", "maximum size of a record batch; a kaasd cluster needs about 1MB for full throughput")
	c.Flags().Var(sizeFlag{&producer.Rate, maxPerfBytes}, "rate", "target rate in bytes per second (default unlimited)")
	return (&perfCommand{App: a, verb: "produced", options: &producer.Options, load: producer, target: &producer.Rate}).bind(c)
}

func newPerfConsume(a *app.App) *cobra.Command {
	consumer := &perf.Consumer{}
	c := &cobra.Command{
		Use:   "consume",
		Short: "consume records and report the rate",
		Long: "Consume a topic from its start to its current end, without a consumer group.\n" +
			"The records of open and aborted transactions count too." + perfHelp,
		Example: "  kaasd perf consume --topic orders",
	}
	c.Flags().BoolVar(&consumer.Follow, "follow", false, "wait for new records at the end of the topic")
	return (&perfCommand{App: a, verb: "consumed", options: &consumer.Options, load: consumer}).bind(c)
}

// perfCommand implements perf produce and perf consume.
type perfCommand struct {
	*app.App
	verb    string
	kafka   client.Options
	options *perf.Options // of load
	target  *int64        // bytes per second; nil or 0 if there is none
	load    interface {
		Run(context.Context, perf.Dialer) (perf.Stats, error)
	}
}

func (p *perfCommand) bind(c *cobra.Command) *cobra.Command {
	c.Args, c.RunE = app.NoArgs, p.run
	app.AddKafkaFlags(c, &p.kafka)
	c.Flags().StringVar(&p.kafka.ClientID, "client-id", "", "client ID (default client.id of --command-config, or kaasd-cli)")
	c.Flags().StringVar(&p.options.Topic, "topic", "", "topic name (required)")
	c.Flags().Var(sizeFlag{&p.options.Bytes, maxPerfBytes}, "bytes", "stop after this many bytes, such as 16MiB")
	app.AddDurationFlag(c, &p.options.Duration, "duration", 0, "stop after this time")
	app.AddDurationFlag(c, &p.options.Interval, "interval", time.Second, "time between progress reports")
	app.AddDurationFlag(c, &p.options.Timeout, "timeout", 30*time.Second, "fail after this time without progress, unless throttled; 0 waits forever")
	return c
}

func (p *perfCommand) run(c *cobra.Command, _ []string) error {
	switch o := p.options; {
	case o.Topic == "":
		return exit.Usagef("--topic is required")
	case o.Duration < 0 || o.Timeout < 0:
		return exit.Usagef("--duration and --timeout must not be negative")
	case o.Interval < app.MinInterval:
		return exit.Usagef("--interval: %v is below the minimum of %v", o.Interval, app.MinInterval)
	}
	ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	p.options.Progress = p.printProgress
	var clientID string
	stats, err := p.load.Run(ctx, func(ctx context.Context, opts ...kgo.Opt) (*client.Cluster, error) {
		cluster, err := p.Connect(ctx, p.kafka, opts...)
		if err == nil {
			clientID, _ = cluster.Client.OptValue(kgo.ClientID).(string)
		}
		return cluster, err
	})
	if err != nil && stats.Records == 0 {
		return err
	}
	if stats.Unacknowledged > 0 {
		p.Note("note: the total leaves out %s without an acknowledgement, which may be stored too",
			output.Count(int(stats.Unacknowledged), "record", "records"))
	}
	err = errors.Join(err, p.printTotal(stats))
	hasKeptUp := p.target != nil && *p.target > 0 && stats.PerSecond(stats.Bytes) >= keptUpPart*float64(*p.target)
	if stats.Throttled == 0 && stats.Elapsed >= minReportedWait && !hasKeptUp {
		p.noteWait(c.Context(), clientID)
	}
	return err
}

// noteWait says what the broker has made the client wait for. Other brokers than kaasd report nothing.
func (p *perfCommand) noteWait(ctx context.Context, clientID string) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	options := p.KafkaOptions(p.kafka)
	options.ForStatus = true
	options.Warnf = func(string, ...any) {} // the run has printed them
	cluster, err := client.Connect(ctx, options)
	if err != nil {
		return
	}
	defer cluster.Close()
	status, _ := tenantadmin.OwnStatus(ctx, cluster)
	if status.Health.IsBad() {
		p.Note("note: %s", status.Health.Text)
		return
	}
	for _, a := range status.Applications {
		if a.Application != usage.Application(clientID) || a.Waiting.Share == 0 {
			continue
		}
		p.Note("note: in the last %.0f s, this client was %s", status.WindowSeconds, app.DescribeWait(a.Waiting))
		if a.Waiting.NeedsSyncRemedy(a.ThrottledShare) {
			p.Note("note: %s", turns.SyncRemedy(status.Clustered))
		}
	}
}

func (p *perfCommand) printProgress(total, last perf.Stats) {
	p.Note("%6.1f s  %9s  %9s/s  %8.0f records/s  throttled %3.0f%%", total.Elapsed.Seconds(), bytesize.Approx(float64(total.Bytes)),
		bytesize.Approx(last.PerSecond(last.Bytes)), last.PerSecond(last.Records), last.ThrottledPercent())
}

func (p *perfCommand) printTotal(s perf.Stats) error {
	if p.WantsJSON() {
		return p.PrintJSON(map[string]any{
			"topic": p.options.Topic, "records": s.Records, "bytes": s.Bytes, "seconds": s.Elapsed.Seconds(),
			"bytes_per_second": s.PerSecond(s.Bytes), "records_per_second": s.PerSecond(s.Records), "throttled_seconds": s.Throttled.Seconds(),
		})
	}
	throttled := "not throttled"
	if s.Throttled > 0 {
		throttled = fmt.Sprintf("throttled for %.1f s", s.Throttled.Seconds())
	}
	p.PrintLine("%s %s (%s) in %.1f s: %s/s, %s", p.verb, output.Count(int(s.Records), "record", "records"),
		bytesize.Approx(float64(s.Bytes)), s.Elapsed.Seconds(), bytesize.Approx(s.PerSecond(s.Bytes)), throttled)
	return nil
}

// sizeFlag is a pflag.Value for a positive size or byte rate.
type sizeFlag struct {
	value *int64
	max   float64
}

func (f sizeFlag) Type() string { return "size" }

func (f sizeFlag) String() string {
	if *f.value == 0 {
		return ""
	}
	return bytesize.Format(float64(*f.value))
}

func (f sizeFlag) Set(text string) error {
	v, err := clientquota.Produce.Parse(text)
	if err != nil {
		return err
	}
	if v < 1 || v > f.max {
		return fmt.Errorf("%q is not between 1 B and %s", text, bytesize.Format(f.max))
	}
	*f.value = int64(math.Round(v))
	return nil
}
