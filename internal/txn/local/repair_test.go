package local

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/group"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/storagetest"
)

// repairSteps records the steps of a Repair, and fails one of them.
type repairSteps struct {
	Groups
	clean       bool
	lostWrites  bool
	lostOffsets bool
	failing     string
	done        []string
}

var _ Store = (*repairSteps)(nil)

func (r *repairSteps) run(step string) error {
	if step == r.failing {
		return errors.New("injected failure")
	}
	r.done = append(r.done, step)
	return nil
}

func (r *repairSteps) StoppedCleanly() bool { return r.clean }

func (r *repairSteps) HasLostOffsets(LogEnd) bool { return r.lostOffsets }

func (r *repairSteps) MarkLostWrites() error {
	err := r.run("mark")
	r.lostWrites = err == nil
	return err
}

func (r *repairSteps) MayHaveLostWrites() bool { return r.lostWrites }

func (r *repairSteps) AcknowledgeLostWrites() error { return r.run("acknowledge") }

func (r *repairSteps) ResetMembers(context.Context, time.Time) error { return r.run("members") }

func (r *repairSteps) LowerOffsets(context.Context, time.Time, LogEnd) error {
	return r.run("offsets")
}

func TestPowerFailureIsRememberedUntilItIsRepaired(t *testing.T) {
	for name, tt := range map[string]struct {
		steps  repairSteps
		starts bool
		want   []string
	}{
		"killed":              {repairSteps{}, true, nil},
		"stopped":             {repairSteps{clean: true, lostOffsets: true}, true, nil},
		"backup":              {repairSteps{clean: true, lostWrites: true}, true, []string{"members", "offsets", "acknowledge"}},
		"volume snapshot":     {repairSteps{lostOffsets: true}, true, []string{"mark", "members", "offsets", "acknowledge"}},
		"loss not recorded":   {repairSteps{lostOffsets: true, failing: "mark"}, false, nil},
		"power failure":       {repairSteps{lostWrites: true}, true, []string{"members", "offsets", "acknowledge"}},
		"members not reset":   {repairSteps{lostWrites: true, failing: "members"}, false, nil},
		"offsets not lowered": {repairSteps{lostWrites: true, failing: "offsets"}, true, []string{"members"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			n, steps := newNode(t), &tt.steps
			steps.Groups = n.groups
			n.Groups = func(string) Groups { return steps }
			err := n.Repair(t.Context(), steps, n.coordinator, zap.NewNop())
			if (err == nil) != tt.starts || !slices.Equal(steps.done, tt.want) {
				t.Errorf("%s: got %v after %q, want success=%t after %q", name, err, steps.done, tt.starts, tt.want)
			}
			if fenced := n.end(true) != nil; fenced != steps.lostWrites {
				t.Errorf("%s: the producer is fenced: got %t, want %t", name, fenced, steps.lostWrites)
			}
		})
	}
}

// The end of a log that has failed is unknown, and lowering would repeat its records.
func TestRepairLowersOnlyTheOffsetsOfOnlineLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, n := t.Context(), newNode(t)
		offset := group.Committed{Offset: 9}
		beyondTheEnd := []group.Partition{{Partition: 0, Committed: offset}, {Partition: 1, Committed: offset}}
		commit := &group.CommitRequest{Generation: -1, Topics: []group.Topic{{ID: topicID, Partitions: beyondTheEnd}}}
		n.want(n.groups.Commit(ctx, time.Now(), "plain", commit), kafka.NoError)
		b := n.stage(1)
		n.fail(kafka.TopicPartition{Topic: "t", Partition: 1}, topicID, storagetest.FailLost)
		must(b.Append(time.Now()))

		n.want(n.Repair(ctx, &repairSteps{lostWrites: true}, n.coordinator, zap.NewNop()), kafka.NoError)
		var got []int64
		for _, p := range must(n.groups.FetchAllOffsets(ctx, "plain"))[0].Partitions {
			got = append(got, p.Offset)
		}
		if want := []int64{1, 9}; !slices.Equal(got, want) { // partition 0 has the abort marker
			t.Errorf("got offsets %v, want %v", got, want)
		}
	})
}
