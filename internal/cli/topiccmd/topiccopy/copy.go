package topiccopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/ctxtime"
	"kaasd/internal/tenant/stored"
)

const (
	parallelPartitions = 4
	// parallelChecks applies to the steps that only read, in which a partition holds half as many batches.
	parallelChecks  = 2 * parallelPartitions
	progressRecords = 256
	// readyTimeout limits the wait for a new topic's leaders and configs.
	readyTimeout = 30 * time.Second
)

// Options describe a copy.
type Options struct {
	Source Source
	Target *client.Cluster

	Names   []string       // in the source; none selects all topics
	Tenant  string         // of the source; selects only its topics, and its prefix is optional in Names and To
	To      string         // the new name, if there is one topic
	Configs client.Configs // replace those of the source; a nil value leaves one out

	KeepOffsets  bool
	AbortOpen    bool // with KeepOffsets, the open transactions of a backup become gaps and do not end the copy
	SkipGroups   bool
	AllowExpired bool // copy even if retention then deletes records

	Notef    func(format string, args ...any)
	Progress func(output.Progress) // calls do not overlap
}

// Topic is the copy of one topic.
type Topic struct {
	Source     string `json:"source"`
	Target     string `json:"target"`
	Partitions int    `json:"partitions"`
	Present    int64  `json:"present_records"` // that the target had before this run; not counted with KeepOffsets
	Records    int64  `json:"records"`         // Present, and those that Run has added

	prefix        string               // that the source's name loses
	existing      int                  // partitions that the target had
	previous      []client.TopicConfig // that the target had
	during, after client.Configs
	batchBytes    int
	partitions    []*partition

	unfinished      bool // the target had the configs of whileCopying
	keptMore        bool // that unfinished run gave it a longer retention than its source has
	queue           bool // a share group has a position in the source
	sourceCleanup   cleanup
	previousCleanup cleanup           // of the target, before the run
	targetCleanup   cleanup           // after the run
	values          map[string]string // of the target's configs after the run, including inherited ones
}

func (t *Topic) request() client.Topic {
	return client.Topic{Name: t.Target, Partitions: int32(t.Partitions), Replicas: -1}
}

// Copy is a planned copy.
type Copy struct {
	Options
	Topics []*Topic

	unprefixed   []*stored.Tenant // of the source, if the target is a namespace
	partitions   []*partition
	rejected     map[string]error // configs that the target does not take, by key
	moves        map[string]*move // by the name on the target
	omitted      []error          // groups and records that the run leaves out, for which it fails in the end
	namesOffsets bool             // the target stores a batch only at the offset that it names
	progress     progress
	readers      chan struct{} // has an element for each step that withReader runs

	totals          map[string]totalChange // as Plan has found them, by tenant
	notedUnreadable bool                   // a warning has named the topics whose sizes the totals lack
}

// conflict is a failure after which the same command cannot continue.
type conflict struct{ error }

func (c conflict) Unwrap() error { return c.error }

// Groups returns the target's names of the groups to move.
func (c *Copy) Groups() []string { return slices.Sorted(maps.Keys(c.moves)) }

// Run makes the copy. If the topics have their real configs, moved is not nil, and an error is
// about the groups or records that were left out.
func (c *Copy) Run(ctx context.Context) (moved []string, err error) {
	if err := c.copyTopics(ctx); err != nil {
		return nil, unfinished(ctx, err)
	}
	// With their real configs, copies that do not fit would make a total delete records of other topics.
	if err := c.recheckTotalRetention(ctx); err != nil {
		return nil, unfinished(ctx, err)
	}
	moved, groupErr := c.moveGroups(ctx)
	err = changeTopics(c.Topics, func(t *Topic) error { return c.Target.AlterTopicConfigs(ctx, t.Target, t.after, false) })
	if err != nil {
		return nil, unfinished(ctx, err)
	}
	return moved, groupErr
}

func unfinished(ctx context.Context, err error) error {
	err = cmp.Or(context.Cause(ctx), err)
	state := "the copy is unfinished, and its topics have no retention or compaction yet"
	if _, final := errors.AsType[conflict](err); !final {
		state += " (run the same command again to continue)"
	}
	return exit.Join(exit.Code(err), []error{err, errors.New(state)})
}

func (c *Copy) copyTopics(ctx context.Context) error {
	// The first topic goes alone, so that a missing permission leaves only one without its retention.
	for _, topics := range [][]*Topic{c.Topics[:1], c.Topics[1:]} {
		if err := c.prepare(ctx, topics); err != nil {
			return err
		}
	}
	if !c.namesOffsets {
		if err := c.chooseProducers(ctx); err != nil {
			return err
		}
	}
	remaining := func(p *partition) int64 { return max(p.source.Stable-p.next, 0) }
	if err := c.eachPartition(ctx, "copying", parallelPartitions, remaining, c.copyRecords); err != nil {
		return err
	}
	unverified := func(p *partition) int64 { return p.taken.records }
	err := c.eachPartition(ctx, "verifying", parallelChecks, unverified, func(ctx context.Context, p *partition) error {
		if err := c.verify(ctx, p); err != nil {
			return err
		}
		// The source can have deleted more since Plan, and raiseStarts would then delete records.
		return c.findSurplus(ctx, p)
	})
	if err != nil {
		return err
	}
	c.noteSurplus(ctx)
	for _, p := range c.partitions {
		if c.KeepOffsets {
			p.topic.Records += p.appended
		} else {
			p.topic.Records += p.end - p.target.Start
		}
	}
	return changeTopics(c.Topics, func(t *Topic) error { return c.raiseStarts(ctx, t, false) })
}

// changeTopics starts no change after a failure, and returns that of the first topic which has one.
func changeTopics(topics []*Topic, change func(*Topic) error) error {
	always := func(error) bool { return true }
	return cmp.Or(client.ChangeEach(topics, client.MaxChanges, always, change)...)
}

// prepare creates or alters the targets, and waits until the brokers have applied that.
func (c *Copy) prepare(ctx context.Context, topics []*Topic) error {
	if err := changeTopics(topics, func(t *Topic) error { return c.createOrAlter(ctx, t) }); err != nil {
		return err
	}
	wait := func(ctx context.Context, t *Topic) (struct{}, error) { return struct{}{}, c.awaitPrepared(ctx, t) }
	for _, r := range client.ReadEach(ctx, topics, wait) {
		if r.Err != nil {
			return r.Err
		}
	}
	return nil
}

func (c *Copy) createOrAlter(ctx context.Context, t *Topic) (err error) {
	if t.existing == 0 {
		err = c.Target.CreateTopic(ctx, t.request(), t.during)
	} else {
		err = c.Target.AlterTopicConfigs(ctx, t.Target, t.during, false)
		if err == nil && t.existing < t.Partitions { // as when a client has auto-created it
			err = c.Target.AddPartitions(ctx, t.Target, int32(t.Partitions), false)
		}
	}
	return err
}

func (c *Copy) awaitPrepared(ctx context.Context, t *Topic) error {
	return await(ctx, func() error {
		d, err := Live{c.Target}.Describe(ctx, t.Target)
		if err != nil {
			return err
		}
		if !isCopying(d.Configs) || len(d.Partitions) != t.Partitions {
			return fmt.Errorf("topic %s does not have the partitions and configs that it was given", t.Target)
		}
		for i := t.existing; i < t.Partitions; i++ {
			t.partitions[i].target = d.Partitions[i]
		}
		if err := c.raiseStarts(ctx, t, true); err != nil {
			return err
		}
		// Without this permission, the topic would never get its real configs.
		return c.Target.AlterTopicConfigs(ctx, t.Target, t.after, true)
	})
}

// await repeats try until it succeeds, is rejected for good, or readyTimeout has passed.
func await(ctx context.Context, try func() error) error {
	var deadline time.Time
	for {
		err := try()
		if deadline.IsZero() { // the first attempt may have waited for the throttles of other topics
			deadline = time.Now().Add(readyTimeout)
		}
		final := err == nil || client.IsFinal(err)
		if final || time.Now().After(deadline) || !ctxtime.Sleep(ctx, 20*time.Millisecond) {
			return err
		}
	}
}

// eachPartition runs a step for up to limit partitions at once. Its work for a partition is size.
func (c *Copy) eachPartition(
	ctx context.Context, step string, limit int, size func(*partition) int64, run func(context.Context, *partition) error,
) error {
	c.progress.state = output.Progress{Step: step}
	for _, p := range c.partitions {
		c.progress.state.Total += size(p)
	}
	tasks, ctx := errgroup.WithContext(ctx)
	tasks.SetLimit(limit)
	for _, p := range c.partitions {
		tasks.Go(func() error {
			holdsHashes := !c.KeepOffsets || p.topic.sourceCleanup.compacts || p.topic.targetCleanup.compacts
			if holdsHashes {
				return c.withReader(func() error { return run(ctx, p) })
			}
			return run(ctx, p)
		})
	}
	return tasks.Wait()
}

// withReader runs at most parallelPartitions steps at once, to bound the records and hashes in memory.
func (c *Copy) withReader(step func() error) error {
	c.readers <- struct{}{}
	defer func() { <-c.readers }()
	return step()
}

// progress sums the work of the partitions in one step.
type progress struct {
	mu    sync.Mutex
	state output.Progress
	show  func(output.Progress)
}

func (p *progress) advance(topic string, n int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.state.Done = min(p.state.Done+n, p.state.Total)
	p.state.Detail = topic
	p.show(p.state)
}
