package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/peaks"
)

// Peaks is the response of /v1/usage/peaks.
type Peaks struct {
	AsOf time.Time `json:"as_of"`
	peaks.Summary
	Brokers *Coverage `json:"brokers,omitempty"`
}

// PeakSource has the peaks of this broker, and those that others have stored.
type PeakSource interface {
	Snapshot(peaks.Selection) *peaks.Snapshot
	// Stored returns the last peaks of the brokers other than the given ones. It may return some beside an error.
	Stored(ctx context.Context, except []kafka.BrokerID) ([]*peaks.Snapshot, error)
	Summarize(*peaks.Month) peaks.Summary
}

const (
	// peaksPath is what brokers call for a page of a peaks.Snapshot.
	peaksPath = "peaks"
	// maxSelectedNames bounds the query of that call. More names select the whole table.
	maxSelectedNames = 100
)

// month returns the selected peaks of this broker, or with all, those of the cluster. The Coverage is nil unless
// other brokers were asked.
func (s *Server) month(ctx context.Context, selected peaks.Selection, all bool) (*peaks.Month, *Coverage) {
	m := &peaks.Month{Snapshots: []*peaks.Snapshot{s.deps.Peaks.Snapshot(selected)}, IsShared: s.deps.ClusterWideQuotas}
	defer func() { m.Now = time.Now() }()
	peers := s.peers()
	if peers == nil {
		return m, nil
	}
	others := peers.Others()
	m.Brokers = len(others) + 1
	if !all {
		m.Missing = true
		return m, nil
	}

	parts, c := callPeers(ctx, s.deps.NodeID, others, func(ctx context.Context, id kafka.BrokerID) (*peaks.Snapshot, error) {
		return fetchPeaks(ctx, peers, id, selected)
	})
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	stored, err := s.deps.Peaks.Stored(ctx, c.Included)
	if err != nil {
		c.Problem = "the peaks of brokers that have left may be missing"
		s.log.Debug("cannot read the stored peaks of other brokers", zap.Error(err))
	}
	m.Snapshots = slices.Concat(m.Snapshots, parts, stored)
	m.Missing = len(c.Missing) > 0 || err != nil
	return m, c
}

func fetchPeaks(ctx context.Context, peers Peers, id kafka.BrokerID, selected peaks.Selection) (whole *peaks.Snapshot, err error) {
	query := url.Values{"user": selected.Users, "client_id": selected.ClientIDs}
	if len(selected.Users)+len(selected.ClientIDs) > maxSelectedNames {
		query = url.Values{}
		selected.AllUsers, selected.AllClientIDs = true, true
	}
	flags := map[string]bool{"all": selected.All, "all_users": selected.AllUsers, "all_client_ids": selected.AllClientIDs, "trials": selected.Trials}
	for name, isSet := range flags {
		if isSet {
			query.Set(name, "")
		}
	}
	for {
		data, err := peers.Call(ctx, id, peaksPath, query.Encode())
		if err != nil {
			return nil, err
		}
		page, err := peaks.Decode(data, "")
		if err != nil {
			return nil, err
		}
		if whole == nil {
			whole = page
		} else {
			whole.Append(page)
		}
		from, hasMore := whole.NextPage()
		if !hasMore {
			return whole, nil
		}
		query.Set("from", from)
	}
}

// peaksPage is the other end of fetchPeaks.
func (s *Server) peaksPage(query string) (any, error) {
	q, err := url.ParseQuery(query)
	if err != nil {
		return nil, err
	}
	selected := peaks.Selection{
		All: q.Has("all") && !q.Has("from"), AllUsers: q.Has("all_users") || q.Has("all"), AllClientIDs: q.Has("all_client_ids"),
		Users: q["user"], ClientIDs: q["client_id"], Trials: q.Has("trials"),
	}
	return s.deps.Peaks.Snapshot(selected).Page(q.Get("from")).Encode(""), nil
}

// servePeaksToPeers registers peaksPage, and what brokers of the previous release call instead during a roll.
func (s *Server) servePeaksToPeers() {
	own := func() peaks.Summary {
		m, _ := s.month(context.Background(), peaks.Selection{All: true}, false)
		return s.deps.Peaks.Summarize(m)
	}
	b := newBuilder()
	s.peerViews[peaksPath] = peerView{b, s.peaksPage}
	s.peerViews["/v1/usage/peaks"] = peerView{b, func(string) (any, error) { return own(), nil }}
	s.peerViews["/v1/quotas/review"] = peerView{b, func(string) (any, error) {
		return struct {
			Usage peaks.Summary `json:"usage"`
		}{own()}, nil
	}}
}

// wantsAllBrokers checks the parameter brokers.
func wantsAllBrokers(q url.Values) (bool, error) {
	if q.Has("brokers") && q.Get("brokers") != "all" {
		return false, fmt.Errorf("brokers=%q must be all", q.Get("brokers"))
	}
	return q.Has("brokers"), nil
}

func (s *Server) peaks(r *http.Request) reply {
	q, err := parseQuery(r.URL.RawQuery, "brokers")
	all, invalid := wantsAllBrokers(q)
	if err = cmp.Or(err, invalid); err != nil {
		return errorReply(http.StatusBadRequest, err)
	}
	m, c := s.month(r.Context(), peaks.Selection{All: true}, all)
	return jsonReply(Peaks{m.Now.UTC(), s.deps.Peaks.Summarize(m), c})
}
