package records

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/client"
)

// Consumer prints one line for each record of a topic.
type Consumer struct {
	Topic        string
	Partitions   []int32         // all if empty
	From         client.Position // of partitions in which Group has no offset
	Group        string          // commits the offsets of the records that were written
	MaxRecords   int             // 0 is unlimited
	Follow       bool
	Uncommitted  bool
	JSON, Raw    bool
	KeySeparator string // prints the key if set
	Notef        func(format string, args ...any)
}

// Run prints the records until the end of the topic, or with Follow until ctx ends.
func (c Consumer) Run(ctx context.Context, dial Dialer, w io.Writer) error {
	cluster, err := dial(ctx)
	if err != nil {
		return err
	}
	defer cluster.Close()
	partitions, err := cluster.SelectPartitions(ctx, c.Topic, c.Partitions)
	if err != nil {
		return err
	}
	if err := c.checkFrom(ctx, cluster, partitions); err != nil {
		return err
	}
	out := &printer{Consumer: c, w: bufio.NewWriterSize(w, 64<<10)}
	if c.Follow {
		return c.follow(ctx, dial, partitions, out)
	}
	return c.readToEnd(ctx, cluster, partitions, out)
}

// readToEnd reads one partition after the other. It does not join the group, because it
// could get only some of the partitions.
func (c Consumer) readToEnd(ctx context.Context, cluster *client.Cluster, partitions []client.Partition, out *printer) error {
	offsets, err := c.startOffsets(ctx, cluster, partitions)
	if err != nil {
		return err
	}
	commit := func() (err error) {
		if c.Group != "" {
			_, err = cluster.SetGroupOffsets(context.WithoutCancel(ctx), client.Group{Name: c.Group}, offsets)
		}
		return err
	}
	// Nothing is printed if the group has members or the client may not commit.
	if err := commit(); err != nil {
		return err
	}
	for _, p := range partitions {
		if err == nil && !out.full() {
			offsets[p.Key()], err = c.readPartition(ctx, cluster, p, offsets[p.Key()], out)
		}
	}
	// The group must not pass records that were not written.
	if err := out.w.Flush(); err != nil {
		return err
	}
	if err != nil && ctx.Err() != nil {
		err = errors.New("interrupted before the end of the topic")
	}
	return errors.Join(err, commit())
}

func (c Consumer) end(p client.Partition) int64 {
	if c.Uncommitted {
		return p.End
	}
	return p.Stable
}

func (c Consumer) startOffsets(ctx context.Context, cluster *client.Cluster, partitions []client.Partition) (client.Offsets, error) {
	resolved, err := cluster.Locate(ctx, c.From.FromBase(), partitions, c.end)
	if err != nil {
		return nil, err
	}
	var committed client.Offsets
	if c.Group != "" {
		if committed, err = cluster.GroupOffsets(ctx, client.Group{Name: c.Group}); err != nil {
			return nil, err
		}
	}
	offsets := client.Offsets{}
	for i, p := range partitions {
		offset, ok := committed[p.Key()]
		if ok && (offset < p.Start || offset > p.End) {
			c.Notef("the committed offset %d of %s is out of range; starting at %d", offset, p, resolved[i].Offset)
			ok = false
		}
		if !ok {
			offset = resolved[i].Offset
		}
		offsets[p.Key()] = offset
	}
	return offsets, nil
}

// readPartition returns the offset at which to continue.
func (c Consumer) readPartition(ctx context.Context, cluster *client.Cluster, p client.Partition, next int64, out *printer) (int64, error) {
	for r, err := range cluster.Read(ctx, p, next, c.Uncommitted) {
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return next, err
		}
		if err := out.print(r); err != nil {
			return next, err
		}
		next = r.Offset + 1
		if out.full() {
			return next, nil
		}
	}
	if c.end(p) < p.End {
		c.Notef("%s has an open transaction at offset %d (use --uncommitted to read past it)", p, p.Stable)
	}
	return max(next, c.end(p)), nil
}

func (c Consumer) follow(ctx context.Context, dial Dialer, partitions []client.Partition, out *printer) error {
	cluster, err := dial(ctx, c.followOptions(partitions)...)
	if err != nil {
		return err
	}
	defer cluster.CloseAllowingRebalance()
	for !out.full() {
		limit := 0
		if c.MaxRecords > 0 {
			limit = c.MaxRecords - out.records
		}
		fetches := cluster.PollRecords(ctx, limit)
		if ctx.Err() != nil {
			return nil
		}
		for r := range fetches.RecordsAll() {
			if err := out.print(r); err != nil {
				return err
			}
		}
		// The group must not pass records that were not written.
		if err := out.w.Flush(); err != nil {
			return err
		}
		if c.Group != "" {
			if err := cluster.CommitUncommittedOffsets(context.WithoutCancel(ctx)); err != nil {
				return cluster.RequestError("the offsets of group "+c.Group, err)
			}
			cluster.AllowRebalance()
		}
		if err := fetches.Err(); err != nil {
			return cluster.RequestError("the request for the records of topic "+c.Topic, err)
		}
	}
	return nil
}

func (c Consumer) followOptions(partitions []client.Partition) []kgo.Opt {
	starts := map[int32]kgo.Offset{}
	for _, p := range partitions {
		starts[p.Index] = c.From.Offset()
		// For an offset beyond the end, kgo would go back to the start.
		if c.From.IsAbsolute() && c.From.Offset().EpochOffset().Offset > p.End {
			starts[p.Index] = kgo.NewOffset().At(p.End)
		}
	}
	opts := []kgo.Opt{
		kgo.ConsumeStartOffset(c.From.Offset()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchMaxBytes(4 << 20), kgo.MaxConcurrentFetches(4), kgo.FetchMaxWait(500 * time.Millisecond),
	}
	if !c.Uncommitted {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if c.Group != "" {
		adjust := func(_ context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
			for index, start := range starts {
				if offset, ok := offsets[c.Topic][index]; ok && offset == c.From.Offset() {
					offsets[c.Topic][index] = start
				}
			}
			return offsets, nil
		}
		opts = append(opts, kgo.ConsumerGroup(c.Group), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(), kgo.AdjustFetchOffsetsFn(adjust),
			kgo.Balancers(kgo.RangeBalancer(), kgo.CooperativeStickyBalancer())) // the defaults of the Java client
	}
	fixedPartitions := len(c.Partitions) > 0 || c.From.IsAbsolute()
	if c.Group != "" || !fixedPartitions {
		return append(opts, kgo.ConsumeTopics(c.Topic)) // also those added later
	}
	return append(opts, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{c.Topic: starts}))
}

type printer struct {
	Consumer
	w       *bufio.Writer // keeps its first error
	records int
	escaped bool
}

func (p *printer) full() bool { return p.MaxRecords > 0 && p.records >= p.MaxRecords }

func (p *printer) print(r *kgo.Record) error {
	p.records++
	if p.JSON {
		return writeJSON(p.w, r)
	}
	if p.KeySeparator != "" {
		_, _ = p.w.WriteString(p.text(r.Key) + p.KeySeparator)
	}
	_, _ = p.w.WriteString(p.text(r.Value))
	return p.w.WriteByte('\n')
}

// text escapes even for a pipe, which often ends at a terminal.
func (p *printer) text(b []byte) string {
	if b == nil {
		return "null"
	}
	if p.Raw {
		return string(b)
	}
	text := printable(b)
	if !p.escaped && text != string(b) {
		p.escaped = true
		p.Notef("non-printing characters are shown as escapes (use -o json or --raw for the exact bytes)")
	}
	return text
}
