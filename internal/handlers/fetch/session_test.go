package fetch_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/partition"
	"kaasd/internal/quota/policy"
)

// idleSession is a fetch session whose partitions are all idle.
type idleSession struct {
	*Peer
	id, epoch int32
}

// openIdleSession opens a session on empty topics.
func openIdleSession(p *Peer, topics ...*metadata.Topic) *idleSession {
	p.T.Helper()
	s, req := &idleSession{Peer: p}, new(message.FetchRequest)
	for _, topic := range topics {
		listed := message.FetchTopic{TopicID: topic.ID}
		for index := range topic.Partitions {
			listed.Partitions = append(listed.Partitions, positionAt(index, 0))
		}
		req.Topics = append(req.Topics, listed)
	}
	s.id = s.fetch(req).SessionID
	if resp := s.fetch(new(message.FetchRequest)); resp.SessionID == 0 || len(resp.Responses) > 0 {
		p.T.Fatalf("got %+v, want a session without changes", resp)
	}
	return s
}

func positionAt(index int32, offset int64) message.FetchPartition {
	return message.FetchPartition{Partition: index, CurrentLeaderEpoch: -1, FetchOffset: offset, PartitionMaxBytes: 1 << 20}
}

func (s *idleSession) fetch(req *message.FetchRequest) *message.FetchResponse {
	req.SessionID, req.SessionEpoch, req.MinBytes, req.MaxBytes = s.id, s.epoch, max(req.MinBytes, 1), 1<<20
	s.epoch++
	return s.Send(kafka.KeyFetch, 13, req).Message.(*message.FetchResponse)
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

func trackLogs(r *Fixture) *trackedStore {
	store := &trackedStore{Store: r.Store}
	r.Partitions = partition.Open(store, r.Metadata, nil, zap.NewNop(), prometheus.NewRegistry())
	return store
}

func TestFetchReadsOnlyChangedPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t)
		store, topic := trackLogs(r), r.Topic("orders", 300)
		s, producer := openIdleSession(r.Connect(PlainListener), topic), r.Connect(PlainListener)
		store.reads = 0
		s.fetch(&message.FetchRequest{MaxWaitMs: 500})
		r.Topic("unrelated", 1)
		s.fetch(&message.FetchRequest{MaxWaitMs: 500})
		WantList(t, "reads of two idle fetches", []int{store.reads}, 0)

		// Records in 20 partitions wake the fetch once, when they reach min_bytes.
		done := s.poll(20 * int32(len(Sized(100))))
		for index := range int32(20) {
			producer.Send(kafka.KeyProduce, 13, ProduceTo("", topic.ID, index, 1, Sized(100)))
			synctest.Wait()
		}
		WantList(t, "partitions and reads", []int{len(codesOf(<-done)), store.reads}, 20, 20)

		s.epoch = -1
		s.fetch(new(message.FetchRequest))
		WantList(t, "watches and ranges left by a closed session", []int{store.watching(), store.opened - store.closed}, 0, 0)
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
		change func(*Fixture, *idleSession)
		want   kafka.Code
	}{
		"stored ACL": {func(r *Fixture, _ *idleSession) { r.Commit(metadata.NewACLCreated(denied)) }, kafka.TopicAuthorizationFailed},
		"ACL in the credentials file": {func(r *Fixture, _ *idleSession) {
			r.Authorizer.(*auth.Standard).UseFile(auth.NewIndex([]kafka.ACL{denied}))
		}, kafka.TopicAuthorizationFailed},
		"no longer a member": {func(r *Fixture, _ *idleSession) {
			r.Commit(metadata.TenantSet{Name: "shop", Configs: map[string]string{"users": "other", "prefix": "shop."}})
		}, kafka.TopicAuthorizationFailed},
		"another address": {func(r *Fixture, s *idleSession) {
			login := s.Session.(*request.Session).Login()
			s.Peer = r.ConnectFromHost(SASLListener, deniedElsewhere.Host)
			s.Session.(*request.Session).SetLogin(login)
		}, kafka.TopicAuthorizationFailed},
		"lease in doubt": {func(r *Fixture, _ *idleSession) { r.Cluster = NotServing{Cluster: r.Cluster} }, kafka.NotLeaderOrFollower},
	} {
		t.Run(name, func(t *testing.T) {
			r := WithShopAndBank(t)
			r.Commit(metadata.NewACLCreated(deniedElsewhere))
			s := openIdleSession(r.SessionOf("shop"), r.Topic("shop.orders", 2))
			tt.change(r, s)
			WantList(t, "errors", codesOf(s.fetch(new(message.FetchRequest))), tt.want, tt.want)
		})
	}
}

func TestWhatEndsTheWaitOfAnIdleSession(t *testing.T) {
	for name, tt := range map[string]struct {
		event func(r *Fixture, other *idleSession, id kafka.TopicID)
		want  []kafka.Code
	}{
		"deleted topic": {
			func(r *Fixture, _ *idleSession, id kafka.TopicID) { r.Commit(metadata.TopicDeleted{ID: id}) },
			[]kafka.Code{kafka.UnknownTopicID},
		},
		"next request": {func(_ *Fixture, other *idleSession, _ kafka.TopicID) { other.fetch(new(message.FetchRequest)) }, nil},
		"closed session": {func(_ *Fixture, other *idleSession, _ kafka.TopicID) {
			other.epoch = -1
			other.fetch(new(message.FetchRequest))
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := NewFixture(t)
				topic, start := r.Topic("orders", 1), time.Now()
				s := openIdleSession(r.Connect(PlainListener), topic)
				other := &idleSession{r.Connect(PlainListener), s.id, s.epoch + 1}
				done := s.poll(1)
				tt.event(r, other, topic.ID)
				WantList(t, "errors", codesOf(<-done), tt.want...)
				WantList(t, "time waited", []time.Duration{time.Since(start)}, 0)
			})
		})
	}
}

// A topic in debt throttles a session only if its idle partitions are in debt too. A session that
// has read nothing is quiet.
func TestTopicRulesCountIdlePartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t)
		r.Quotas.SetPolicy(&policy.Policy{Topics: []policy.Topic{{Name: "logs", Fetch: 1000}}})
		logs, orders := r.Topic("logs", 2), r.Topic("orders", 1)
		both := openIdleSession(r.Connect(PlainListener), logs, orders)
		limited := openIdleSession(r.Connect(PlainListener), logs)
		idle := openIdleSession(r.Connect(PlainListener), logs)
		Fill(t, r, logs.ID, 1, 100_000)
		idle.fetch(&message.FetchRequest{ForgottenTopicsData: []message.FetchForgottenTopic{{TopicID: logs.ID, Partitions: []int32{0}}}})
		var throttled []bool
		for _, s := range []*idleSession{both, both, limited, idle} {
			throttled = append(throttled, s.fetch(new(message.FetchRequest)).ThrottleTimeMs > 0)
		}
		WantList(t, "throttled", throttled, false, false, true, false)
		forget := &message.FetchRequest{ForgottenTopicsData: []message.FetchForgottenTopic{{TopicID: logs.ID, Partitions: []int32{0}}}}
		if limited.fetch(forget).ThrottleTimeMs <= 1 {
			t.Error("a throttled session that keeps only an idle partition is no longer throttled")
		}

		// The withheld records follow when the debt is paid, without another append.
		WantList(t, "errors", codesOf(<-both.poll(1)), kafka.NoError)
	})
}

func TestFetchSessionBelongsToItsUser(t *testing.T) {
	r := WithNamespaces(t)
	fetch := func(user string, id, epoch int32) *message.FetchResponse {
		req := FetchFrom("orders", kafka.TopicID{}, 0, 0)
		req.SessionID, req.SessionEpoch, req.MaxWaitMs = id, epoch, 0
		return r.SessionOf(user).Send(kafka.KeyFetch, 12, req).Message.(*message.FetchResponse)
	}
	id := fetch("bank", 0, 0).SessionID
	fetch("shop", id, -1)
	WantList(t, "errors", []kafka.Code{fetch("shop", id, 1).ErrorCode, fetch("bank", id, 1).ErrorCode}, kafka.FetchSessionIDNotFound, 0)
}
