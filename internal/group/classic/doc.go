// Package classic implements membership in Kafka's classic group protocol:
// JoinGroup, SyncGroup, Heartbeat and LeaveGroup.
//
// A Group is a state machine without goroutines, clock or I/O. It stores no
// offsets. Its owner serializes calls, passes the time, calls Expire at
// NextDeadline, and persists a Snapshot whenever TakeDirty reports true.
//
//	Empty --join--> PreparingRebalance --all joined, or timeout--> CompletingRebalance
//	  ^                |   ^                                              |
//	  |   no members   |   |  join, leave, session expiry                 | leader's sync
//	  +----------------+   +----------------- Stable <--------------------+
//
// Joins wait during PreparingRebalance and syncs during CompletingRebalance. A
// waiting member need not send heartbeats. A rebalance also waits for pending
// members, which received an ID with MEMBER_ID_REQUIRED but have not rejoined
// (KIP-394). The first member becomes the leader. A static member (KIP-345) that
// restarts within its session keeps its assignment without a rebalance, and its
// old member ID is fenced.
//
// # Paused sessions
//
// The broker does not read a muted connection, so it cannot see heartbeats sent
// on it. To keep throttling from causing rebalances, the member's session timer
// is paused for the duration of the mute:
//
//	heartbeat    muted for 25 s      unmuted
//	    |-- 3 s --|==== paused ====|---- 7 s ----| 10 s session expires
//
// A heartbeat on another connection resets the session as usual. The rebalance
// timeout is never paused, because the whole group waits on it. Detecting a dead
// member takes longer by the time its connection was muted.
package classic
