package records

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/client"
	"kaasd/internal/ctxtime"
)

// partitionCheck is the time between looks for partitions that were added to the topic.
const partitionCheck = 2 * time.Second

// follower prints records as they arrive. With a group, it is one of the members.
type follower struct {
	Consumer
	cluster *client.Cluster
	out     *printer
	starts  map[int32]int64 // of the partitions that existed at first; later ones are read whole

	mu   sync.Mutex
	next map[int32]int64 // the offset that each partition should continue with
}

func (c Consumer) follow(ctx context.Context, dial Dialer, starts client.Offsets, out *printer) error {
	f := &follower{Consumer: c, out: out, starts: map[int32]int64{}}
	for p, offset := range starts {
		f.starts[p.Partition] = offset
	}
	f.next = maps.Clone(f.starts)
	var err error
	f.cluster, err = dial(ctx, f.options()...)
	if err != nil {
		return err
	}
	defer f.cluster.CloseAllowingRebalance()
	if c.Group == "" && len(c.Partitions) == 0 {
		ctx, cancel := context.WithCancel(ctx)
		var watcher sync.WaitGroup
		watcher.Go(func() { f.addNewPartitions(ctx) })
		defer watcher.Wait()
		defer cancel()
	}
	for !out.full() {
		fetches := f.cluster.PollRecords(ctx, out.remaining())
		if ctx.Err() != nil {
			return nil
		}
		if err := f.handle(ctx, fetches); err != nil {
			return err
		}
	}
	return nil
}

func (f *follower) options() []kgo.Opt {
	start := kgo.NewOffset().AtStart()
	opts := []kgo.Opt{
		kgo.ConsumeStartOffset(start), kgo.ConsumeResetOffset(start),
		kgo.FetchMaxBytes(4 << 20), kgo.MaxConcurrentFetches(4), kgo.FetchMaxWait(500 * time.Millisecond),
		kgo.MetadataMinAge(partitionCheck / 2), kgo.MetadataMaxAge(partitionCheck),
		kgo.KeepControlRecords(), // a group that stopped before a transaction's marker would keep a lag
	}
	if !f.Uncommitted {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if f.Group != "" {
		return append(opts, kgo.ConsumeTopics(f.Topic), kgo.ConsumerGroup(f.Group), kgo.DisableAutoCommit(),
			kgo.BlockRebalanceOnPoll(), kgo.AdjustFetchOffsetsFn(f.assigned),
			kgo.Balancers(kgo.RangeBalancer(), kgo.CooperativeStickyBalancer())) // the defaults of the Java client
	}
	offsets := map[int32]kgo.Offset{}
	for index, offset := range f.starts {
		offsets[index] = kgo.NewOffset().At(offset)
	}
	return append(opts, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{f.Topic: offsets}))
}

// assigned gives a start to the new partitions of this member in which the group has no offset.
func (f *follower) assigned(_ context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	for index, offset := range offsets[f.Topic] {
		next := offset.EpochOffset().Offset
		if next < 0 {
			next = f.starts[index]
			offsets[f.Topic][index] = kgo.NewOffset().At(next)
		}
		f.advance(index, next)
	}
	return offsets, nil
}

// advance sets the offset that a partition should continue with, and returns the previous one.
func (f *follower) advance(partition int32, next int64) int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	previous := f.next[partition]
	f.next[partition] = next
	return previous
}

func (f *follower) addNewPartitions(ctx context.Context) {
	known := int32(len(f.starts))
	for ctxtime.Sleep(ctx, partitionCheck) {
		count, _ := f.cluster.PartitionCount(ctx, f.Topic) // fetches report the errors that last
		for ; known < count; known++ {
			f.cluster.AddConsumePartitions(map[string]map[int32]kgo.Offset{f.Topic: {known: kgo.NewOffset().AtStart()}})
		}
	}
}

// handle prints and commits the result of one poll.
func (f *follower) handle(ctx context.Context, fetches kgo.Fetches) error {
	defer f.cluster.AllowRebalance()
	var failure error
	for _, e := range fetches.Errors() {
		failure = cmp.Or(failure, f.check("the request for the records of topic "+f.Topic, e.Err))
	}
	fetches.EachPartition(f.print)
	// The group must not pass records that were not written.
	if err := f.out.w.Flush(); err != nil {
		return err
	}
	if f.Group == "" {
		return failure
	}
	err := f.cluster.CommitUncommittedOffsets(context.WithoutCancel(ctx))
	if errors.Is(err, kerr.GroupIDNotFound) {
		err = kerr.UnknownMemberID // the group is newer than a backup that was restored
	}
	return cmp.Or(failure, f.check("the offsets of group "+f.Group, err))
}

func (f *follower) print(p kgo.FetchTopicPartition) {
	if len(p.Records) == 0 {
		return
	}
	first, last := p.Records[0].Offset, p.Records[len(p.Records)-1].Offset
	expected := f.advance(p.Partition, last+1)
	// kgo moves an offset that is out of range to the start of the log without an error.
	if resumed := min(first, p.LogStartOffset); expected < resumed {
		f.Notef("warning: offsets %d to %d of %s-%d were deleted before they were read", expected, resumed-1, p.Topic, p.Partition)
	}
	if first < expected {
		f.noteTruncation(p.Partition, expected, first)
	}
	for _, r := range p.Records {
		if !r.Attrs.IsControl() {
			_ = f.out.print(r) // Flush returns the error
		}
	}
}

func (f *follower) noteTruncation(partition int32, from, to int64) {
	f.Notef("warning: the log of %s-%d was truncated, as by a restore from a backup, and records before offset %d were lost; "+
		"continuing at offset %d", f.Topic, partition, from, to)
}

// check returns nil for the errors from which the client recovers, and says what it does.
func (f *follower) check(request string, err error) error {
	if loss, ok := errors.AsType[*kgo.ErrDataLoss](err); ok {
		f.advance(loss.Partition, loss.ResetTo)
		f.noteTruncation(loss.Partition, loss.ConsumedTo, loss.ResetTo)
		return nil
	}
	if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.IllegalGeneration) || errors.Is(err, kerr.RebalanceInProgress) {
		f.out.notes.once("warning: joining group %s again; records after its committed offsets can be printed twice", f.Group)
		return nil
	}
	if _, ok := errors.AsType[*kgo.ErrGroupSession](err); ok {
		request = "this member of group " + f.Group
	}
	return f.cluster.RequestError(request, err)
}
