package handlers

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// table lists the supported APIs with their key and version range, sorted by key.
func (h *Handlers) table() []route {
	return []route{
		on(0, 3, 13, h.produce).advertisedFrom(0),
		on(1, 4, 18, h.fetch),
		on(2, 1, 11, h.listOffsets),
		on(3, 0, 13, h.metadata).whileServing().consistent(),
		on(8, 2, 10, h.offsetCommit),
		on(9, 1, 10, h.offsetFetch),
		on(10, 0, 6, h.findCoordinator).whileServing(),
		on(11, 0, 9, h.joinGroup),
		on(12, 0, 4, h.heartbeat),
		on(13, 0, 5, h.leaveGroup),
		on(14, 0, 5, h.syncGroup),
		on(15, 0, 6, h.describeGroups),
		on(16, 0, 5, h.listGroups),
		on(17, 0, 1, h.saslHandshake).consistent(),
		on(18, 0, 5, h.apiVersions),
		on(19, 2, 7, h.createTopics),
		on(20, 1, 6, h.deleteTopics).consistent(),
		on(21, 0, 2, h.deleteRecords),
		on(22, 0, 5, h.initProducerId),
		on(23, 2, 4, h.offsetForLeaderEpoch),
		on(24, 0, 5, h.addPartitionsToTxn),
		on(25, 0, 4, h.addOffsetsToTxn),
		on(26, 0, 5, h.endTxn),
		on(27, 1, 2, h.writeTxnMarkers),
		on(28, 0, 6, h.txnOffsetCommit),
		on(29, 1, 3, h.describeAcls).consistent(),
		on(30, 1, 3, h.createAcls),
		on(31, 1, 3, h.deleteAcls),
		on(32, 1, 4, h.describeConfigs).consistent(),
		on(33, 0, 2, h.alterConfigs),
		on(34, 1, 2, h.alterReplicaLogDirs).consistent(),
		on(35, 1, 5, h.describeLogDirs).consistent(),
		on(36, 0, 2, h.saslAuthenticate),
		on(37, 0, 3, h.createPartitions),
		on(38, 1, 3, h.createDelegationToken),
		on(39, 1, 2, h.renewDelegationToken),
		on(40, 1, 2, h.expireDelegationToken),
		on(41, 1, 3, h.describeDelegationToken).consistent(),
		on(42, 0, 3, h.deleteGroups),
		on(43, 0, 2, h.electLeaders).consistent(),
		on(44, 0, 1, h.incrementalAlterConfigs),
		on(45, 0, 1, h.alterPartitionReassignments).consistent(),
		on(46, 0, 0, h.listPartitionReassignments).consistent(),
		on(47, 0, 0, h.offsetDelete),
		on(48, 0, 1, h.describeClientQuotas).consistent(),
		on(49, 0, 1, h.alterClientQuotas),
		on(50, 0, 0, h.describeUserScramCredentials).consistent(),
		on(51, 0, 0, h.alterUserScramCredentials),
		on(55, 0, 2, h.describeQuorum).consistent(),
		on(57, 0, 2, h.updateFeatures),
		on(60, 0, 2, h.describeCluster).whileServing(),
		on(61, 0, 0, h.describeProducers),
		on(65, 0, 0, h.describeTransactions),
		on(66, 0, 2, h.listTransactions),
		on(68, 0, 1, h.consumerGroupHeartbeat),
		on(69, 0, 1, h.consumerGroupDescribe),
		on(74, 0, 1, h.listConfigResources).consistent(),
		on(75, 0, 0, h.describeTopicPartitions).whileServing().consistent(),
		on(76, 1, 1, h.shareGroupHeartbeat),
		on(77, 1, 1, h.shareGroupDescribe),
		on(78, 1, 2, h.shareFetch),
		on(79, 1, 2, h.shareAcknowledge),
		on(88, 0, 1, h.streamsGroupHeartbeat),
		on(89, 0, 1, h.streamsGroupDescribe),
		on(90, 0, 1, h.describeShareGroupOffsets),
		on(91, 0, 0, h.alterShareGroupOffsets),
		on(92, 0, 0, h.deleteShareGroupOffsets),
		on(93, 0, 0, h.streamsGroupTopologyDescriptionUpdate),
	}
}

// route connects an API to its handler.
type route struct {
	message.API
	low, high  int16 // supported versions
	advertised int16 // lowest version that ApiVersions reports
	handle     func(c *call, body []byte) (codec.Message, error)

	requests prometheus.Counter
	duration prometheus.Observer
}

// on creates a route. Requests that implement codec.Resetter are reused once the handler
// returns, so the response must not share their slices.
func on[Req, Resp any, P interface {
	*Req
	codec.Message
}, Q interface {
	*Resp
	codec.Message
}](key kafka.APIKey, low, high int16, method func(*call, P) (Q, error)) route {
	api, known := message.Lookup(key)
	if !known || low < api.Min || high > api.Max {
		panic("handlers: " + key.String() + " is routed for versions that the codec does not support")
	}
	pool := sync.Pool{New: func() any { return P(new(Req)) }}
	handle := func(c *call, body []byte) (codec.Message, error) {
		req := pool.Get().(P)
		defer func() {
			if r, ok := any(req).(codec.Resetter); ok {
				r.Reset()
				pool.Put(req)
			}
		}()
		if err := codec.Decode(body, c.header.Version, api.IsFlexible(c.header.Version), req, c.decodeBudget()); err != nil {
			return nil, err
		}
		resp, err := method(c, req)
		if err != nil || resp == nil {
			return nil, err
		}
		return resp, nil
	}
	return route{API: api, low: low, high: high, advertised: low, handle: handle}
}

// advertisedFrom makes ApiVersions report a lower minimum version than is supported.
func (r route) advertisedFrom(version int16) route {
	r.advertised = version
	return r
}

func (r *route) serves(version int16) bool { return r.low <= version && version <= r.high }

// routes indexes the routing table.
type routes struct {
	inOrder []*route
	byKey   [128]*route
}

func indexRoutes(table []route) routes {
	var all routes
	for i := range table {
		all.inOrder = append(all.inOrder, &table[i])
		all.byKey[table[i].Key] = &table[i]
	}
	return all
}

func (all *routes) find(key kafka.APIKey) *route {
	if key < 0 || int(key) >= len(all.byKey) {
		return nil
	}
	return all.byKey[key]
}
