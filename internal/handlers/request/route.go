package request

import (
	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

// Route connects an API to its handler.
type Route struct {
	message.API
	advertised  int16 // lowest version that ApiVersions reports
	inNamespace namespaceRule
	handle      func(c *Call, body []byte) (codec.Message, error)

	requests prometheus.Counter
	duration prometheus.Observer
}

// On creates the route of an API, which decodes the request and calls method. If method returns an
// error, the connection is closed. If it returns neither that nor a response, nothing is sent.
//
// Requests that implement codec.Resetter are reused once the handler returns, so the response must
// not share their slices.
func On[Req, Resp any, P interface {
	*Req
	codec.Message
}, Q interface {
	*Resp
	codec.Message
}](key kafka.APIKey, method func(*Call, P) (Q, error)) Route {
	api, known := message.Lookup(key)
	if !known {
		panic("handlers: " + key.String() + " is routed, but the codec does not know it")
	}
	var pool limit.FreeList[Req] // a request keeps the arrays of its partitions
	handle := func(c *Call, body []byte) (codec.Message, error) {
		if err := c.enterNamespace(); err != nil {
			return nil, err
		}
		req := P(pool.Get())
		defer func() {
			if r, ok := any(req).(codec.Resetter); ok {
				r.Reset()
				pool.Put(req)
			}
		}()
		if err := codec.Decode(body, c.Header.Version, api.IsFlexible(c.Header.Version), c.translate(req), c.decodeBudget()); err != nil {
			return nil, err
		}
		resp, err := method(c, req)
		if err != nil || resp == nil {
			return nil, err
		}
		return resp, nil
	}
	return Route{API: api, advertised: api.Min, inNamespace: namespaceRules[key], handle: handle}
}

// AdvertisedFrom makes ApiVersions report a lower minimum version than is supported.
func (r Route) AdvertisedFrom(version int16) Route {
	r.advertised = version
	return r
}

func (r *Route) serves(version int16) bool { return r.Min <= version && version <= r.Max }

// routes indexes the routing table.
type routes struct {
	inOrder []*Route
	byKey   [128]*Route
}

func indexRoutes(table []Route) routes {
	var all routes
	for i := range table {
		all.inOrder = append(all.inOrder, &table[i])
		all.byKey[table[i].Key] = &table[i]
	}
	return all
}

func (all *routes) find(key kafka.APIKey) *Route {
	if key < 0 || int(key) >= len(all.byKey) {
		return nil
	}
	return all.byKey[key]
}
