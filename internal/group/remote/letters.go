package remote

import (
	"context"

	"kaasd/internal/cluster/peer"
	"kaasd/internal/group/deadletter"
	"kaasd/internal/kafka"
)

var (
	writeLettersMethod = peer.Method[deadletter.WriteRequest, deadletter.WriteResponse]{Name: "share/write-letters"}
	readCopiesMethod   = peer.Method[deadletter.ReadRequest, deadletter.ReadResponse]{Name: "share/read-copies"}
)

// LetterPeers implements deadletter.Peers.
type LetterPeers struct{ Node *peer.Node }

var _ deadletter.Peers = LetterPeers{}

// Serve passes the calls of other brokers to w.
func (p LetterPeers) Serve(w *deadletter.Writer) {
	writeLettersMethod.Handle(p.Node, w.Write)
	readCopiesMethod.Handle(p.Node, w.Read)
}

// Write implements deadletter.Peers.
func (p LetterPeers) Write(ctx context.Context, to kafka.BrokerID, r deadletter.WriteRequest) (deadletter.WriteResponse, error) {
	return writeLettersMethod.Call(ctx, p.Node, to, r)
}

// Read implements deadletter.Peers.
func (p LetterPeers) Read(ctx context.Context, from kafka.BrokerID, r deadletter.ReadRequest) (deadletter.ReadResponse, error) {
	return readCopiesMethod.Call(ctx, p.Node, from, r)
}
