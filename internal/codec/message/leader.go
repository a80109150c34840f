package message

import (
	"kaasd/internal/codec"
)

// LeaderIDAndEpoch identifies a partition leader.
type LeaderIDAndEpoch struct {
	LeaderID    int32
	LeaderEpoch int32
}

// Fields implements codec.Message.
func (m *LeaderIDAndEpoch) Fields(c *codec.Cursor) {
	c.Int32("LeaderId", &m.LeaderID, "broker ID of the leader; -1: unknown")
	c.Int32("LeaderEpoch", &m.LeaderEpoch, "leader epoch; -1: unknown")
}

// NodeEndpoint is the address of a leader (KIP-951).
type NodeEndpoint struct {
	NodeID int32
	Host   string
	Port   int32
	Rack   *string
}

// Fields implements codec.Message.
func (m *NodeEndpoint) Fields(c *codec.Cursor) {
	c.Int32("NodeId", &m.NodeID, "broker ID")
	c.String("Host", &m.Host, "host name to connect to")
	c.Int32("Port", &m.Port, "port to connect to")
	c.NullString("Rack", 0, &m.Rack, "broker rack")
}
