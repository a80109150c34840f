//go:build e2e

package differential

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ACLs tell connections apart by their source address. Outside of a namespace, all are anonymous.
const (
	ownerHost    = "127.0.0.1" // may do everything
	guestHost    = "127.0.0.2" // may do what the history's ACLs allow
	operatorHost = "127.0.0.3" // makes the cluster-wide calls that the test itself needs
)

// patience bounds every wait.
const patience = time.Minute

// transientErrors say that a request had no effect and must be sent again.
var transientErrors = []*kerr.Error{
	kerr.ConcurrentTransactions, kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable, kerr.LeaderNotAvailable,
	kerr.NotCoordinator, kerr.NotEnoughReplicas, kerr.NotLeaderForPartition, kerr.OffsetNotAvailable,
}

// A route selects the broker for a request. At most one of its strings is set.
type route struct {
	address       string
	group         string
	transactionID string
	topic         string
	partition     int32
}

var anyBroker route

// client sends requests exactly as given. It finds leaders and coordinators, and retries
// transientErrors. It is safe for concurrent use.
type client struct {
	seeds  []string
	tenant tenant

	mu     sync.Mutex
	idle   map[[2]string][]net.Conn // by source host and broker address
	routes map[route]string
	turn   int // rotates the seeds
}

func newClient(seeds []string, n tenant) *client {
	return &client{seeds: seeds, tenant: n, idle: map[[2]string][]net.Conn{}, routes: map[route]string{}}
}

// close closes the connections. Later requests open new ones.
func (c *client) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, conns := range c.idle {
		for _, conn := range conns {
			conn.Close()
		}
	}
	clear(c.idle)
	clear(c.routes)
}

// poll calls done until it returns true, and reports whether it did so in time.
func poll(limit time.Duration, done func() bool) bool {
	deadline := time.Now().Add(limit)
	for delay := 10 * time.Millisecond; !done(); delay = min(2*delay, 400*time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
		time.Sleep(delay)
	}
	return true
}

func (c *client) do(host string, to route, req kmsg.Request) (resp kmsg.Response, err error) {
	answered := poll(patience, func() bool {
		var address string
		address, err = c.resolve(to)
		if err == nil {
			resp, err = c.roundTrip(host, address, req)
		}
		if err != nil || !slices.Contains(transientErrors, kerr.TypedErrorForCode(errorCode(resp))) {
			return true
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.routes, to)
		return false
	})
	if !answered {
		err = kerr.ErrorForCode(errorCode(resp))
	}
	if err != nil {
		return nil, fmt.Errorf("%s v%d: %w", kmsg.NameForKey(req.Key()), req.GetVersion(), err)
	}
	return resp, nil
}

func (c *client) resolve(to route) (string, error) {
	c.mu.Lock()
	c.turn++
	seed := c.seeds[c.turn%len(c.seeds)]
	known := c.routes[to]
	c.mu.Unlock()
	switch {
	case to.address != "":
		return to.address, nil
	case to == anyBroker:
		return seed, nil
	case known != "":
		return known, nil
	}

	find := c.findCoordinator
	if to.topic != "" {
		find = c.findLeader
	}
	address, err := find(seed, to)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.routes[to] = address
	return address, err
}

func (c *client) findCoordinator(seed string, to route) (string, error) {
	req := &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: to.group}
	if to.transactionID != "" {
		req.CoordinatorKey, req.CoordinatorType = to.transactionID, 1
	}
	resp, err := c.do(ownerHost, route{address: seed}, req)
	if err != nil {
		return "", err
	}
	found := resp.(*kmsg.FindCoordinatorResponse)
	return net.JoinHostPort(found.Host, strconv.Itoa(int(found.Port))), kerr.ErrorForCode(found.ErrorCode)
}

// findLeader returns seed if the partition does not exist.
func (c *client) findLeader(seed string, to route) (string, error) {
	resp, err := c.do(ownerHost, route{address: seed}, metadataRequest(to.topic))
	if err != nil {
		return "", err
	}
	metadata := resp.(*kmsg.MetadataResponse)
	for _, p := range metadata.Topics[0].Partitions {
		for _, b := range metadata.Brokers {
			if p.Partition == to.partition && b.NodeID == p.Leader {
				return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))), nil
			}
		}
	}
	return seed, nil
}

func (c *client) roundTrip(host, address string, req kmsg.Request) (kmsg.Response, error) {
	key := [2]string{host, address}
	conn, err := c.take(key)
	if err != nil {
		return nil, err
	}
	resp, err := exchange(conn, req, c.tenant.hidden(host))
	if err != nil {
		conn.Close()
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.idle[key] = append(c.idle[key], conn)
	return resp, nil
}

func (c *client) take(key [2]string) (net.Conn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if conns := c.idle[key]; len(conns) > 0 {
		c.idle[key] = conns[:len(conns)-1]
		return conns[len(conns)-1], nil
	}
	dialer := net.Dialer{Timeout: patience, LocalAddr: &net.TCPAddr{IP: net.ParseIP(key[0])}}
	conn, err := dialer.Dial("tcp", key[1])
	if err != nil || c.tenant == "" {
		return conn, err
	}
	if err := c.tenant.logIn(conn, key[0]); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// exchange fails if the response contains one of the hidden texts.
func exchange(conn net.Conn, req kmsg.Request, hidden []string) (kmsg.Response, error) {
	if err := conn.SetDeadline(time.Now().Add(patience)); err != nil {
		return nil, err
	}
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID("differential"))
	if _, err := conn.Write(formatter.AppendRequest(nil, req, 0)); err != nil {
		return nil, err
	}
	var size [4]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return nil, err
	}
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(conn, frame); err != nil {
		return nil, err
	}
	for _, text := range hidden {
		if bytes.Contains(frame, []byte(text)) {
			return nil, fmt.Errorf("the response reveals %q: %.1000q", text, frame)
		}
	}
	header := 4 // the correlation ID
	if req.IsFlexible() {
		header++ // no tagged fields
	}
	resp := req.ResponseKind()
	return resp, resp.ReadFrom(frame[header:])
}
