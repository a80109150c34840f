package handlers

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/partition"
	"kaasd/internal/quota/policy"
)

// idleSession is a fetch session whose partitions are all idle.
type idleSession struct {
	*peer
	id, epoch int32
}

// openIdleSession opens a session on empty topics.
func openIdleSession(p *peer, topics ...*metadata.Topic) *idleSession {
	p.t.Helper()
	s, req := &idleSession{peer: p}, new(message.FetchRequest)
	for _, topic := range topics {
		listed := message.FetchTopic{TopicID: topic.ID}
		for index := range topic.Partitions {
			listed.Partitions = append(listed.Partitions, positionAt(index, 0))
		}
		req.Topics = append(req.Topics, listed)
	}
	s.id = s.fetch(req).SessionID
	if resp := s.fetch(new(message.FetchRequest)); resp.SessionID == 0 || len(resp.Responses) > 0 {
		p.t.Fatalf("got %+v, want a session without changes", resp)
	}
	return s
}

func positionAt(index int32, offset int64) message.FetchPartition {
	return message.FetchPartition{Partition: index, CurrentLeaderEpoch: -1, FetchOffset: offset, PartitionMaxBytes: 1 << 20}
}

func (s *idleSession) fetch(req *message.FetchRequest) *message.FetchResponse {
	req.SessionID, req.SessionEpoch, req.MinBytes, req.MaxBytes = s.id, s.epoch, max(req.MinBytes, 1), 1<<20
	s.epoch++
	return s.send(kafka.KeyFetch, 13, req).message.(*message.FetchResponse)
}

// poll starts a fetch that waits for an hour.
func (s *idleSession) poll(minBytes int32) <-chan *message.FetchResponse {
	done := make(chan *message.FetchResponse, 1)
	go func() { done <- s.fetch(&message.FetchRequest{MaxWaitMs: 3_600_000, MinBytes: minBytes}) }()
	synctest.Wait()
	return done
}

func codesOf(resp *message.FetchResponse) (codes []kafka.Code) {
	for _, topic := range resp.Responses {
		for _, p := range topic.Partitions {
			codes = append(codes, p.ErrorCode)
		}
	}
	return codes
}

func (r *fixture) trackLogs() *trackedStore {
	store := &trackedStore{Store: r.store}
	r.Partitions = partition.Open(store, r.Metadata, nil, zap.NewNop(), prometheus.NewRegistry())
	return store
}

func TestFetchReadsOnlyChangedPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFixture(t)
		store, topic := r.trackLogs(), r.topic("orders", 300)
		s, producer := openIdleSession(r.connect(plainListener), topic), r.connect(plainListener)
		store.reads = 0
		s.fetch(&message.FetchRequest{MaxWaitMs: 500})
		r.topic("unrelated", 1)
		s.fetch(&message.FetchRequest{MaxWaitMs: 500})
		wantList(t, "reads of two idle fetches", []int{store.reads}, 0)

		// Records in 20 partitions wake the fetch once, when they reach min_bytes.
		done := s.poll(20 * int32(len(sized(100))))
		for index := range int32(20) {
			producer.send(kafka.KeyProduce, 13, produceTo("", topic.ID, index, 1, sized(100)))
			synctest.Wait()
		}
		wantList(t, "partitions and reads", []int{len(codesOf(<-done)), store.reads}, 20, 20)

		s.epoch = -1
		s.fetch(new(message.FetchRequest))
		wantList(t, "watches and ranges left by a closed session", []int{store.opened - store.closed}, 0)
	})
}

func TestIdlePartitionsAreCheckedAgain(t *testing.T) {
	denied := kafka.ACL{
		Type: kafka.ResourceTopic, Name: "shop.orders", Pattern: kafka.PatternLiteral,
		Principal: "User:shop", Host: "*", Operation: kafka.OpRead, Permission: kafka.PermissionDeny,
	}
	deniedElsewhere := denied
	deniedElsewhere.Host = "10.0.0.8"
	for name, tt := range map[string]struct {
		change func(*fixture, *idleSession)
		want   kafka.Code
	}{
		"stored ACL": {func(r *fixture, _ *idleSession) { r.commit(metadata.NewACLCreated(denied)) }, kafka.TopicAuthorizationFailed},
		"ACL in the credentials file": {func(r *fixture, _ *idleSession) {
			r.Authorizer.(*auth.Standard).UseFile(auth.NewIndex([]kafka.ACL{denied}))
		}, kafka.TopicAuthorizationFailed},
		"no longer a member": {func(r *fixture, _ *idleSession) {
			r.commit(metadata.TenantSet{Name: "shop", Configs: map[string]string{"users": "other", "prefix": "shop."}})
		}, kafka.TopicAuthorizationFailed},
		"another address": {func(r *fixture, s *idleSession) {
			login := s.session.(*request.Session).Login()
			s.peer = r.connectFromHost(saslListener, deniedElsewhere.Host)
			s.session.(*request.Session).SetLogin(login)
		}, kafka.TopicAuthorizationFailed},
		"lease in doubt": {func(r *fixture, _ *idleSession) { r.Cluster = notServing{r.Cluster} }, kafka.NotLeaderOrFollower},
	} {
		t.Run(name, func(t *testing.T) {
			r := withShopAndBank(t)
			r.commit(metadata.NewACLCreated(deniedElsewhere))
			s := openIdleSession(r.sessionOf("shop"), r.topic("shop.orders", 2))
			tt.change(r, s)
			wantList(t, "errors", codesOf(s.fetch(new(message.FetchRequest))), tt.want, tt.want)
		})
	}
}

func TestWhatEndsTheWaitOfAnIdleSession(t *testing.T) {
	for name, tt := range map[string]struct {
		event func(r *fixture, other *idleSession, id kafka.TopicID)
		want  []kafka.Code
	}{
		"deleted topic": {
			func(r *fixture, _ *idleSession, id kafka.TopicID) { r.commit(metadata.TopicDeleted{ID: id}) },
			[]kafka.Code{kafka.UnknownTopicID},
		},
		"next request": {func(_ *fixture, other *idleSession, _ kafka.TopicID) { other.fetch(new(message.FetchRequest)) }, nil},
		"closed session": {func(_ *fixture, other *idleSession, _ kafka.TopicID) {
			other.epoch = -1
			other.fetch(new(message.FetchRequest))
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newFixture(t)
				topic, start := r.topic("orders", 1), time.Now()
				s := openIdleSession(r.connect(plainListener), topic)
				other := &idleSession{r.connect(plainListener), s.id, s.epoch + 1}
				done := s.poll(1)
				tt.event(r, other, topic.ID)
				wantList(t, "errors", codesOf(<-done), tt.want...)
				wantList(t, "time waited", []time.Duration{time.Since(start)}, 0)
			})
		})
	}
}

// A topic in debt throttles a session only if its idle partitions are in debt too. A session that
// has read nothing is quiet.
func TestTopicRulesCountIdlePartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFixture(t)
		r.Quotas.SetPolicy(&policy.Policy{Topics: []policy.Topic{{Name: "logs", Fetch: 1000}}})
		logs, orders := r.topic("logs", 2), r.topic("orders", 1)
		both := openIdleSession(r.connect(plainListener), logs, orders)
		limited := openIdleSession(r.connect(plainListener), logs)
		idle := openIdleSession(r.connect(plainListener), logs)
		fill(t, r, logs.ID, 1, 100_000)
		idle.fetch(&message.FetchRequest{ForgottenTopicsData: []message.FetchForgottenTopic{{TopicID: logs.ID, Partitions: []int32{0}}}})
		var throttled []bool
		for _, s := range []*idleSession{both, both, limited, idle} {
			throttled = append(throttled, s.fetch(new(message.FetchRequest)).ThrottleTimeMs > 0)
		}
		wantList(t, "throttled", throttled, false, false, true, false)
		forget := &message.FetchRequest{ForgottenTopicsData: []message.FetchForgottenTopic{{TopicID: logs.ID, Partitions: []int32{0}}}}
		if limited.fetch(forget).ThrottleTimeMs <= 1 {
			t.Error("a throttled session that keeps only an idle partition is no longer throttled")
		}

		// The withheld records follow when the debt is paid, without another append.
		wantList(t, "errors", codesOf(<-both.poll(1)), kafka.NoError)
	})
}
