package group

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/group/classic"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/storagetest"
	"kaasd/internal/tenant"
)

func inCluster(o *Options) { o.Remote = fakeRemote{} }

// startFaulty runs a cluster's coordinator on a new wrapper of disk.
func startFaulty(t *testing.T, disk storage.Log) (c *Coordinator, log *storagetest.FaultyLog, stop func()) {
	o := testOptions()
	inCluster(&o)
	log = storagetest.NewFaultyLog(disk)
	c, stop = start(t, log, o)
	return c, log, stop
}

func tryCommit(t *testing.T, c *Coordinator, name string, topics []Topic) error {
	return c.Commit(t.Context(), time.Now(), name, &CommitRequest{Generation: -1, Topics: topics})
}

// inBackground runs a request until it blocks. The test must outlast it.
func inBackground(request func() error) {
	go func() { _ = request() }()
	synctest.Wait()
}

func TestOnlyAnUnchangedCommitIsNotWritten(t *testing.T) {
	type change func(*testing.T, *Coordinator, *CommitRequest)
	field := func(f func(*Partition)) change {
		return func(_ *testing.T, _ *Coordinator, r *CommitRequest) { f(&r.Topics[1].Partitions[0]) }
	}
	for name, change := range map[string]change{
		"unchanged":       field(func(*Partition) {}),
		"offset":          field(func(p *Partition) { p.Offset++ }),
		"leader epoch":    field(func(p *Partition) { p.LeaderEpoch++ }),
		"metadata":        field(func(p *Partition) { p.Metadata = "m" }),
		"retention":       field(func(p *Partition) { p.Expires = p.At + 1000 }),
		"time":            field(func(p *Partition) { p.At += maxUnwritten.Milliseconds() }),
		"partition":       field(func(p *Partition) { *p = Partition{Partition: 1} }),
		"recreated topic": func(_ *testing.T, _ *Coordinator, r *CommitRequest) { r.Topics[1].ID = kafka.TopicID{9} },
		"new owner":       func(_ *testing.T, _ *Coordinator, r *CommitRequest) { r.Client = tenant.Owner{User: "u"} },
		"deleted offset": func(t *testing.T, c *Coordinator, _ *CommitRequest) {
			_, err := c.DeleteOffsets(t.Context(), time.Now(), "g", offset(2, 0, 0))
			wantCode(t, "DeleteOffsets", err, kafka.NoError)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := open(t, inCluster)
			topics := func() []Topic { return slices.Concat(offset(1, 0, 5), offset(2, 0, 7)) }
			mustCommit(t, c, "g", topics())
			time.Sleep(5 * time.Second)
			r := &CommitRequest{Generation: -1, Topics: topics()}
			change(t, c, r)
			end := c.log.Offsets().End
			wantCode(t, name, c.Commit(t.Context(), time.Now(), "g", r), kafka.NoError)
			if got, want := c.log.Offsets().End > end, name != "unchanged"; got != want {
				t.Errorf("%s: got written=%t, want %t", name, got, want)
			}
		})
	}
}

func TestWritesOfAnIdleConsumer(t *testing.T) {
	const commits = 120 // in two hours
	for name, tt := range map[string]struct {
		configure func(*Options)
		want      int64
	}{
		"cluster":     {inCluster, 2},
		"single node": {nil, commits},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := open(t, tt.configure)
			for range commits {
				mustCommit(t, c, "g", offset(1, 0, 5))
				time.Sleep(time.Minute)
			}
			if got := c.log.Offsets().End; got != tt.want {
				t.Errorf("%s: got %d records, want %d", name, got, tt.want)
			}
		})
	}
}

func TestUnwrittenCommitPostponesExpiryAfterAFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := newLog(t, LogConfig(storage.FlushInterval))
		c, _, stop := startFaulty(t, disk)
		mustCommit(t, c, "g", offset(1, 0, 5))
		time.Sleep(maxUnwritten - time.Millisecond)
		mustCommit(t, c, "g", offset(1, 0, 5))
		stop()
		c, _, _ = startFaulty(t, disk)
		due := time.Now().Add(c.opts.Retention)
		c.shard.Load().expireOffsets(due.Add(-time.Millisecond))
		wantOffsets(t, c, "b:0:5")
		c.shard.Load().expireOffsets(due.Add(maxUnwritten))
		wantOffsets(t, c)
	})
}

func TestRetentionCountsFromTheLastCommitToThisCoordinator(t *testing.T) {
	for _, repeats := range []int{0, 2} {
		synctest.Test(t, func(t *testing.T) {
			c := open(t, inCluster)
			mustCommit(t, c, "g", offset(1, 0, 5))
			for range repeats {
				time.Sleep(time.Minute)
				mustCommit(t, c, "g", offset(1, 0, 5))
			}
			due := time.Now().Add(c.opts.Retention)
			c.shard.Load().expireOffsets(due.Add(-time.Millisecond))
			wantOffsets(t, c, "b:0:5")
			c.shard.Load().expireOffsets(due)
			wantOffsets(t, c)
		})
	}
}

func TestFailoverPostponesExpiryByAnHourAtMost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := newLog(t, LogConfig(storage.FlushInterval))
		c, _, stop := startFaulty(t, disk)
		mustCommit(t, c, "g", offset(1, 0, 5))
		due := time.Now().Add(c.opts.Retention + maxUnwritten)
		time.Sleep(2 * maxUnwritten)
		stop()
		c, _, _ = startFaulty(t, disk)
		c.shard.Load().expireOffsets(due)
		wantOffsets(t, c)
	})
}

func TestFormerCoordinatorConfirmsNoUnchangedCommit(t *testing.T) {
	lease := new(fakeLease)
	c := open(t, func(o *Options) { inCluster(o); o.Lease = lease })
	mustCommit(t, c, "g", offset(1, 0, 5))
	lease.revoked.Store(true)
	wantCode(t, "Commit", tryCommit(t, c, "g", offset(1, 0, 5)), kafka.CoordinatorNotAvailable)
}

func TestUnchangedCommitWinsOverPendingOffsets(t *testing.T) {
	c := open(t, inCluster)
	mustCommit(t, c, "g", offset(1, 0, 5))
	mustCommitPending(t, c, testProducer, 9)
	mustCommit(t, c, "g", offset(1, 0, 5))
	end, _ := c.PrepareTxn(t.Context(), "g", testProducer.ID)
	mustEndTxn(t, c, testProducer, end, true)
	wantOffset(t, c, 5, false)
}

// Lag monitors take a consumer without recent commits for stopped.
func TestOffsetsTopicHasUnwrittenCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, inCluster)
		mustCommit(t, c, "g", offset(1, 0, 5))
		m := monitor{offsets: map[string]int64{}}
		m.catchUp(t, c)
		clear(m.offsets)
		time.Sleep(5 * time.Second)
		mustCommit(t, c, "g", offset(1, 0, 5))
		if m.catchUp(t, c); len(m.offsets) != 1 {
			t.Errorf("got offsets %v, want the repeated one", m.offsets)
		}
	})
}

// groupRequests are the requests to group g that write nothing here, and wait only for that group.
var groupRequests = map[string]func(*testing.T, *Coordinator) error{
	"FetchOffsets": func(t *testing.T, c *Coordinator) error { return c.FetchOffsets(t.Context(), "g", offset(1, 0, 0)) },
	"FetchAllOffsets": func(t *testing.T, c *Coordinator) error {
		_, err := c.FetchAllOffsets(t.Context(), "g")
		return err
	},
	"Join": func(t *testing.T, c *Coordinator) error {
		p := c.Join(time.Now(), "g", classicJoin(""))
		<-p.Done()
		result, err := p.Result(t.Context())
		return errors.Join(err, result.Err)
	},
	"PrepareTxn": func(t *testing.T, c *Coordinator) error {
		end, err := c.PrepareTxn(t.Context(), "g", testProducer.ID)
		if committed := c.log.Offsets().HighWatermark; end > committed {
			t.Errorf("PrepareTxn returned %d, which a successor at %d would reuse", end, committed)
		}
		return err
	},
	"HasPending": func(t *testing.T, c *Coordinator) error {
		_, err := c.HasPending(t.Context(), "g", testProducer.ID)
		return err
	},
	"EndTxn": func(t *testing.T, c *Coordinator) error {
		return c.EndTxn(t.Context(), time.Now(), "g", testProducer, 0, true)
	},
	"Commit": func(t *testing.T, c *Coordinator) error { return tryCommit(t, c, "g", offset(1, 0, 5)) },
}

func TestRequestsWaitOnlyForTheirGroup(t *testing.T) {
	for change, tt := range map[string]struct {
		lost func(*testing.T, *Coordinator) error
		want kafka.Code
	}{
		"another group": {func(t *testing.T, c *Coordinator) error { return tryCommit(t, c, "h", offset(1, 0, 5)) }, kafka.NoError},
		"the group": {func(t *testing.T, c *Coordinator) error {
			return tryCommit(t, c, "g", slices.Concat(offset(1, 0, 5), offset(2, 0, 1)))
		}, kafka.CoordinatorNotAvailable},
		"its deletion": {func(t *testing.T, c *Coordinator) error {
			return c.Delete(t.Context(), time.Now(), "g")
		}, kafka.CoordinatorNotAvailable},
	} {
		for name, request := range groupRequests {
			synctest.Test(t, func(t *testing.T) {
				c, log, _ := startFaulty(t, newLog(t, LogConfig(storage.FlushInterval)))
				mustCommit(t, c, "g", offset(1, 0, 5))
				log.Set(storagetest.Fault{Delay: commitDelay, Outcome: storagetest.FailLost})
				inBackground(func() error { return tt.lost(t, c) })
				wantCode(t, name+" after a lost change of "+change, request(t, c), tt.want)
				time.Sleep(2 * commitDelay)
			})
		}
	}
}

func TestJoinOnABusyShardWaitsForOneCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, log, _ := startFaulty(t, newLog(t, LogConfig(storage.FlushInterval)))
		log.Set(storagetest.Fault{Delay: commitDelay})
		var others int64
		busy := func() {
			others++
			topics := offset(1, 0, others)
			inBackground(func() error { return tryCommit(t, c, "h", topics) })
		}
		begin := time.Now()
		r := classicJoin("")
		r.RequireMemberID = true
		for range 2 {
			busy()
			joined, err := c.Join(time.Now(), "g", r).Result(t.Context())
			wantCode(t, "Join", err, kafka.NoError)
			r.MemberID = joined.MemberID
		}
		busy()
		synced, err := c.Sync(time.Now(), "g", &classic.SyncRequest{MemberID: r.MemberID, Generation: 1}).Result(t.Context())
		wantCode(t, "Sync", errors.Join(err, synced.Err), kafka.NoError)
		busy()
		fetchOffset(t, c, "g", 1, 0)
		if got := time.Since(begin); got != commitDelay {
			t.Errorf("took %v, want one commit of %v", got, commitDelay)
		}
		time.Sleep(2 * commitDelay)
	})
}
