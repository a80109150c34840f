package admin

import (
	"cmp"
	"errors"
	"iter"
	"net/http"
	"slices"
	"strings"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/report"
)

// ErrSingleNode is the error of Deps.Cluster outside cluster mode.
var ErrSingleNode = errors.New("this broker is a single node (cluster.etcd.endpoints enables cluster mode)")

// Cluster is the response of /v1/cluster: one broker's view of the cluster.
type Cluster struct {
	AsOf      time.Time `json:"as_of"`
	ClusterID string    `json:"cluster_id"`
	NodeID    int32     `json:"node_id"`
	// Serving is false while this broker has no valid lease. The view may then be outdated.
	Serving bool            `json:"serving"`
	Brokers []ClusterBroker `json:"brokers"` // sorted by ID
	Counts  LogCounts       `json:"counts"`
	Matched int             `json:"matched"`
	Logs    []Log           `json:"logs"` // those that are not online come first

	Differences []Difference `json:"differences,omitempty"`
	FastCommits FastCommits  `json:"fast_commits,omitzero"`
}

// FastCommits says whether the responding broker commits small batches through etcd.
type FastCommits struct {
	State  string `json:"state"`            // off, on or paused
	Reason string `json:"reason,omitempty"` // of a pause, as in kaasd_cluster_fast_commit_fallbacks_total
	Detail string `json:"detail,omitempty"` // the reason in words
}

// Difference is a setting or file on which other brokers disagree with the responding one.
type Difference struct {
	Subject string           `json:"subject"`
	Brokers []kafka.BrokerID `json:"brokers"`
	Since   time.Time        `json:"since"`
	Advice  string           `json:"advice"`
}

// ClusterBroker is a live broker.
type ClusterBroker struct {
	ID          int32     `json:"id"`
	Rack        string    `json:"rack,omitempty"`
	Controller  bool      `json:"controller"`
	Leaving     bool      `json:"leaving"`
	Version     string    `json:"version"`
	Started     time.Time `json:"started"`
	Listeners   []string  `json:"listeners"` // advertised, as NAME://host:port
	PeerAddress string    `json:"peer_address"`
	Partitions  int       `json:"partitions"` // that the broker owns
	Shards      int       `json:"shards"`     // coordinator logs that the broker owns
}

// LogCounts counts all logs, whatever the filter.
type LogCounts struct {
	Partitions int `json:"partitions"`
	Shards     int `json:"shards"`
	Leaderless int `json:"leaderless"` // offline or loading
	Moving     int `json:"moving"`
}

// Log is the ownership of a partition or a coordinator shard.
type Log struct {
	Topic     string   `json:"topic"` // for a shard, "(groups)" or "(transactions)"
	Partition int32    `json:"partition"`
	Shard     bool     `json:"shard"`
	State     LogState `json:"state"`
	Owner     *int32   `json:"owner"` // nil while offline
	Epoch     int32    `json:"epoch"`
	MovingTo  *int32   `json:"moving_to,omitempty"`
	PinnedTo  *int32   `json:"pinned_to,omitempty"`
}

// LogState is the availability of a log.
type LogState string

// Log states.
const (
	LogOffline LogState = "offline" // no live broker owns it
	LogLoading LogState = "loading" // its owner does not serve it yet
	LogMoving  LogState = "moving"  // its owner is handing it over
	LogOnline  LogState = "online"
)

func (s *Server) cluster(r *http.Request) reply {
	f, _, err := parseFilterWith(r.URL.RawQuery, "search", "limit")
	if err != nil {
		return errorReply(http.StatusBadRequest, err)
	}
	c, logs, err := s.deps.Cluster()
	switch {
	case errors.Is(err, ErrSingleNode):
		return errorReply(http.StatusNotFound, err)
	case err != nil:
		return errorReply(http.StatusServiceUnavailable, err)
	}
	c.AsOf = time.Now().UTC()
	c.addLogs(logs, f)
	return jsonReply(c)
}

// addLogs counts all logs and lists those that match.
func (c *Cluster) addLogs(logs iter.Seq[Log], f report.StatusFilter) {
	words, limit := strings.Fields(strings.ToLower(f.Search)), cmp.Or(f.Limit, defaultListingLimit)
	byState := map[LogState][]Log{}
	for l := range logs {
		c.count(l)
		if containsWords(l.Topic, words) {
			c.Matched++
			if len(byState[l.State]) < limit {
				byState[l.State] = append(byState[l.State], l)
			}
		}
	}
	c.Logs = []Log{}
	for _, state := range []LogState{LogOffline, LogLoading, LogMoving, LogOnline} {
		c.Logs = append(c.Logs, byState[state]...)
	}
	c.Logs = c.Logs[:min(len(c.Logs), limit)]
}

func (c *Cluster) count(l Log) {
	owner := &ClusterBroker{}
	if i := slices.IndexFunc(c.Brokers, func(b ClusterBroker) bool { return l.Owner != nil && b.ID == *l.Owner }); i >= 0 {
		owner = &c.Brokers[i]
	}
	if l.Shard {
		c.Counts.Shards++
		owner.Shards++
	} else {
		c.Counts.Partitions++
		owner.Partitions++
	}
	switch l.State {
	case LogOffline, LogLoading:
		c.Counts.Leaderless++
	case LogMoving:
		c.Counts.Moving++
	}
}
