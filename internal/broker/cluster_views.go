//go:build !nocluster

package broker

import (
	"context"

	"kaasd/internal/admin"
	"kaasd/internal/cluster/peer"
	"kaasd/internal/kafka"
)

// viewRequest asks a broker for its part of an HTTP route. The response is JSON.
type viewRequest struct{ Path, Query string }

var getView = peer.Method[viewRequest, []byte]{Name: "admin/view"}

// serveViews lets the other brokers include this one in their HTTP responses.
func (c *clusterBackend) serveViews() {
	getView.Handle(c.peers, func(ctx context.Context, req viewRequest) ([]byte, error) {
		return c.b.admin.ServePeer(ctx, req.Path, req.Query)
	})
}

// viewPeers returns nil on a single node, and until the broker has connected to the cluster.
func (b *Broker) viewPeers() admin.Peers {
	if c, ok := b.backend.(*clusterBackend); ok && b.opened.Load() {
		return viewPeers{c}
	}
	return nil
}

type viewPeers struct{ cluster *clusterBackend }

func (p viewPeers) Others() (ids []kafka.BrokerID) {
	for _, b := range p.cluster.member.State().Brokers {
		if b.ID != p.cluster.peers.Self() {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

func (p viewPeers) Call(ctx context.Context, broker kafka.BrokerID, path, query string) ([]byte, error) {
	return getView.Call(ctx, p.cluster.peers, broker, viewRequest{path, query})
}

func (p viewPeers) LackingCredentials(ctx context.Context) []kafka.BrokerID {
	return p.cluster.checks.Lacking(ctx, credentialsSubject, p.cluster.member.State().Brokers)
}
