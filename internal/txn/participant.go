package txn

import (
	"context"
	"math"

	"kaasd/internal/kafka"
)

// Participant is a partition or a group that a transaction writes to.
type Participant struct {
	Topic     kafka.TopicID // zero for a group
	Partition int32
	Group     string
}

// IsGroup reports whether p is a group.
func (p Participant) IsGroup() bool { return p.Topic.IsZero() }

// Target is a participant that needs a marker.
type Target struct {
	Participant
	// Before is an offset in the participant's log. The transaction began below
	// it, and the producer's later transactions do not.
	Before int64
}

// AnyOffset is Target.Before if the epoch alone identifies the transaction.
const AnyOffset = math.MaxInt64

// Decision is the outcome of a transaction.
type Decision struct {
	Producer kafka.Producer // with the epoch that the transaction was written in
	Commit   bool
	Fence    bool // the markers carry the next epoch
	Targets  []Target

	// NoWait, which is not stored, marks a commit whose decision is durable and stays until its markers
	// are. WriteMarkers need not wait for those, if readers see the outcome once it has returned.
	NoWait bool
}

// Participants connects a coordinator to partitions and groups. Implementations
// are safe for concurrent use, return in bounded time, and neither modify nor
// retain their arguments. Any call may fail halfway, run twice or arrive late.
// A participant that has been deleted counts as done.
type Participants interface {
	// Prepare rejects the producer's writes that are verified but not yet
	// appended, and waits until the others are committed. It returns the
	// Target.Before of each participant.
	Prepare(ctx context.Context, producerID int64, participants []Participant) ([]int64, error)

	// HasOpenTxn rejects writes like Prepare, and then reports whether any participant
	// has writes of the producer that no marker has ended.
	HasOpenTxn(ctx context.Context, producerID int64, participants []Participant) (bool, error)

	// WriteMarkers rejects writes like Prepare, ends the transaction in every
	// target that it can reach, and waits until the markers are committed.
	WriteMarkers(ctx context.Context, d Decision, coordinatorEpoch int32) error

	// Sync makes everything in the participants' logs durable.
	Sync(ctx context.Context, participants []Participant) error
}
