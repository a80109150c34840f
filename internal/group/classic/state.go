package classic

// State is the state of a group.
type State uint8

// The states of a classic group.
const (
	Empty               State = iota // no members
	PreparingRebalance               // waiting for members to join
	CompletingRebalance              // waiting for the leader's assignment
	Stable                           // every member has an assignment
	Dead                             // closed, or does not exist
)

var stateNames = [...]string{"Empty", "PreparingRebalance", "CompletingRebalance", "Stable", "Dead"}

// String returns Kafka's name for the state.
func (s State) String() string { return stateNames[s] }
