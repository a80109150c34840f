package classic

import (
	"bytes"
	"slices"
	"time"
)

// newMemberTimeout limits how long a member's first join can wait, because its
// client may have disconnected.
const newMemberTimeout = 5 * time.Minute

type member struct {
	id, instance      string // instance is empty for a dynamic member
	clientID, host    string // from the last join
	sessionTimeout    time.Duration
	rebalanceTimeout  time.Duration
	protocols         []Protocol // in order of preference
	canSkipAssignment bool
	assignment        []byte
	size              int64 // estimated bytes, without the assignment

	joining *Future[JoinResult] // waiting JoinGroup, or nil
	syncing *Future[SyncResult] // waiting SyncGroup, or nil
	synced  bool                // sent SyncGroup in this generation
	isNew   bool                // the first join has not completed

	deadline time.Time // session expiry
	pauses   int       // number of muted connections
	pausedAt time.Time // start of the pause, or the last session reset during it
}

// expiry returns when the session expires. The timer does not run while it is
// paused or while the member waits for a response.
func (m *member) expiry() (deadline time.Time, running bool) {
	if m.pauses > 0 || m.syncing != nil || m.joining != nil && !m.isNew {
		return time.Time{}, false
	}
	return m.deadline, true
}

// update applies a join to the member. An earlier join that still waits on
// another connection fails with RebalanceInProgress.
func (m *member) update(r *JoinRequest, f *Future[JoinResult]) {
	m.clientID, m.host = r.ClientID, r.ClientHost
	m.sessionTimeout, m.rebalanceTimeout = r.SessionTimeout, r.RebalanceTimeout
	m.protocols, m.canSkipAssignment = r.Protocols, r.CanSkipAssignment
	m.updateSize(r.ProtocolType)
	if m.joining != nil {
		m.joining.resolve(JoinResult{Err: errRebalance, MemberID: m.id})
	}
	m.joining = f
}

func (m *member) metadata(protocol string) []byte {
	for _, p := range m.protocols {
		if p.Name == protocol {
			return p.Metadata
		}
	}
	return nil
}

func (m *member) sameProtocols(protocols []Protocol) bool {
	return slices.EqualFunc(m.protocols, protocols, func(a, b Protocol) bool {
		return a.Name == b.Name && bytes.Equal(a.Metadata, b.Metadata)
	})
}

// failRequests fails the member's waiting join and sync.
func (m *member) failRequests(err error) {
	if m.joining != nil {
		m.joining.resolve(JoinResult{Err: err, MemberID: m.id})
		m.joining = nil
	}
	if m.syncing != nil {
		m.syncing.resolve(SyncResult{Err: err})
		m.syncing = nil
	}
}
