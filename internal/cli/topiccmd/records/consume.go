package records

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"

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
	AllowEmpty   bool // see client.Cluster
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
	cluster.AllowEmpty = c.AllowEmpty
	partitions, err := cluster.SelectPartitions(ctx, c.Topic, c.Partitions)
	if err != nil {
		return err
	}
	offsets, fresh, err := c.startOffsets(ctx, cluster, partitions)
	if err != nil {
		return err
	}
	out := &printer{Consumer: c, w: bufio.NewWriterSize(w, 64<<10), notes: newNotes(c.Notef)}
	if !c.Follow {
		return c.readToEnd(ctx, cluster, partitions, offsets, out)
	}
	if c.Group != "" && len(fresh) > 0 {
		// If no record arrived, the next run would otherwise apply From again and skip what came between.
		// This fails if the group has members, which then commit. Joining reports any other cause.
		_, _ = cluster.SetGroupOffsets(ctx, client.Group{Name: c.Group}, fresh)
	}
	return c.follow(ctx, dial, offsets, out)
}

// readToEnd reads one partition after the other. It does not join the group, because it
// could get only some of the partitions.
func (c Consumer) readToEnd(ctx context.Context, cluster *client.Cluster, partitions []client.Partition, offsets client.Offsets, out *printer) error {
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
	var err error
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
