package remote

import (
	"time"

	"kaasd/internal/cluster/peer"
	"kaasd/internal/group"
	"kaasd/internal/group/share"
	"kaasd/internal/storage"
)

var (
	offsetsMethod    = peer.Method[[]share.Key, map[share.Key]storage.Offsets]{Name: "group/offsets"}
	beginMethod      = peer.Method[beginRequest, beginResponse]{Name: "share/begin"}
	locateMethod     = peer.Method[locateRequest, locateResponse]{Name: "share/locate"}
	acquireMethod    = peer.Method[acquireRequest, acquireResponse]{Name: "share/acquire"}
	watchMethod      = peer.Method[requestID, struct{}]{Name: "share/watch"}
	waitMethod       = peer.Method[waitRequest, struct{}]{Name: "share/wait"}
	muteMethod       = peer.Method[muteRequest, struct{}]{Name: "share/mute"}
	disconnectMethod = peer.Method[requestID, struct{}]{Name: "share/disconnect"}
)

// requestID identifies a ShareFetch or ShareAcknowledge request that has begun.
type requestID struct {
	Group, MemberID string
	Relay           share.Relay
}

// Errors cannot be encoded. So the Err fields in these messages are nil: requests omit
// the items that have already failed, and responses have one of Results for each item.

type beginRequest struct {
	Group   string
	Request share.Request
}

type beginResponse struct {
	Partitions  []share.Key
	Results     []peer.Result // of the acknowledgements
	Uncommitted group.LogPosition
}

type locateRequest struct {
	ID        requestID
	Positions []share.Position
}

type locateResponse struct {
	Positions   []share.Position
	Results     []peer.Result
	Now         time.Time // on the clock of Position.BlockedSince
	Uncommitted group.LogPosition
}

type acquireRequest struct {
	ID     requestID
	Key    share.Key
	Scan   share.Scan
	Limits share.Limits
}

type acquireResponse struct {
	Acquired    share.Acquired
	Uncommitted group.LogPosition
}

type waitRequest struct {
	Group    string
	Position group.LogPosition
}

type muteRequest struct {
	ID       requestID
	Duration time.Duration
}
