// Package peertest connects peer nodes for tests.
package peertest

import (
	"slices"
	"testing"

	"go.uber.org/zap"

	"kaasd/internal/cluster/peer"
	"kaasd/internal/kafka"
)

// Directory is a fixed list of nodes, indexed by broker ID.
type Directory []*peer.Node

var _ peer.Directory = Directory(nil)

// Peer implements peer.Directory.
func (d Directory) Peer(id kafka.BrokerID) (address, fingerprint string, ok bool) {
	if id < 0 || int(id) >= len(d) {
		return "", "", false
	}
	return d[id].Address(), d[id].Fingerprint(), true
}

// IsMember implements peer.Directory.
func (d Directory) IsMember(fingerprint string) bool {
	return slices.ContainsFunc(d, func(n *peer.Node) bool { return n.Fingerprint() == fingerprint })
}

// Start runs n nodes with IDs 0 to n-1 on loopback until the test ends.
func Start(t testing.TB, n int) []*peer.Node {
	t.Helper()
	nodes := make([]*peer.Node, n)
	for i := range nodes {
		node, err := peer.Listen(peer.Options{Self: kafka.BrokerID(i), Listen: "127.0.0.1:0"}, zap.NewNop(), nil)
		if err != nil {
			t.Fatal(err)
		}
		done := make(chan error, 1)
		go func() { done <- node.Run(t.Context()) }()
		t.Cleanup(func() {
			if err := <-done; err != nil {
				t.Errorf("peer node %d: %v", i, err)
			}
		})
		nodes[i] = node
	}
	for _, node := range nodes {
		node.SetDirectory(Directory(nodes))
	}
	return nodes
}
