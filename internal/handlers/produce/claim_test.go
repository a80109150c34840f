package handlers

import (
	"errors"
	"slices"
	"testing"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
)

// awaitingWriter creates topics as a consumer's Metadata request does.
func (r *fixture) awaitingWriter(names ...string) {
	origin := metadata.Origin{Creator: tenant.Owner{User: "reader"}, AutoCreated: true}
	for _, name := range names {
		r.commit(metadata.TopicCreated{Name: name, ID: newTopicID(), Partitions: 1, Configs: origin.With(nil)})
	}
}

// expectProduce sends 1,000 bytes to each topic in one request, and checks the error codes.
func (r *fixture) expectProduce(clientID string, topics []string, want ...kafka.Code) {
	r.t.Helper()
	req := &message.ProduceRequest{Acks: -1, TimeoutMs: 1000}
	for _, name := range topics {
		req.TopicData = append(req.TopicData, produceTo(name, kafka.TopicID{}, 0, -1, sized(1000)).TopicData...)
	}
	var got []kafka.Code
	for _, t := range r.connectWithID(clientID).send(kafka.KeyProduce, 9, req).message.(*message.ProduceResponse).Responses {
		got = append(got, t.PartitionResponses[0].ErrorCode)
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("%s produces to %v: got %v, want %v", clientID, topics, got, want)
	}
}

func (r *fixture) expectFirstWriter(topic, clientID string) {
	r.t.Helper()
	if t, _ := r.Metadata.Image().Topic(topic); t.Origin.FirstWriter.ClientID != clientID {
		r.t.Errorf("the first writer of %s is %+v, want the client ID %q", topic, t.Origin.FirstWriter, clientID)
	}
}

func TestClaimNeedsTheWritePermission(t *testing.T) {
	r := newFixture(t, withPools(tenant.Amounts{}), func(s *setup) { s.authorizer = allowList{"WRITE TOPIC:own"} })
	r.awaitingWriter("own", "foreign")
	r.expectProduce("a", []string{"own", "foreign"}, kafka.NoError, kafka.TopicAuthorizationFailed)
	r.expectFirstWriter("own", "a")
	r.expectFirstWriter("foreign", "")
}

func TestClaimsOfARequestStopAtTheWritersLimit(t *testing.T) {
	r := newFixture(t, withPools(tenant.Amounts{tenant.Storage: 1500}))
	r.awaitingWriter("taken", "first", "second")
	r.expectProduce("b", []string{"taken"}, kafka.NoError)
	r.expectProduce("a", []string{"taken", "first", "second"}, kafka.NoError, kafka.NoError, kafka.PolicyViolation)
	r.expectProduce("b", []string{"second"}, kafka.NoError)
	r.expectFirstWriter("taken", "b")
	r.expectFirstWriter("first", "a")
	r.expectFirstWriter("second", "b")
}

// The disk's budget is up to a second old, and producers do not retry POLICY_VIOLATION.
func TestClaimLeavesAFullDiskToTheLog(t *testing.T) {
	r := newFixture(t, withPools(tenant.Amounts{}))
	r.awaitingWriter("orders")
	r.Tenants.SetFree(tenant.Storage, 0)
	r.expectProduce("a", []string{"orders"}, kafka.NoError)
}

// refusingLog rejects appends while refuses is set.
type refusingLog struct {
	storage.Log
	refuses bool
}

func (l *refusingLog) Append(b record.Batch, now time.Time) (storage.Appended, error) {
	if l.refuses {
		return storage.Appended{}, errors.New("injected failure")
	}
	return l.Log.Append(b, now)
}

func TestFailedClaimLosesNoRecordsAndIsRepeated(t *testing.T) {
	metadataLog := &refusingLog{}
	r := newFixture(t, withPools(tenant.Amounts{}), func(s *setup) {
		s.wrapMetadata = func(l storage.Log) storage.Log {
			metadataLog.Log = l
			return metadataLog
		}
	})
	r.awaitingWriter("orders")
	metadataLog.refuses = true
	r.expectProduce("a", []string{"orders"}, kafka.NoError)
	r.expectFirstWriter("orders", "")
	r.expectHeld(tenant.Storage, 0, 0)
	if got := r.lines.FilterMessageSnippet("cannot store the first writer").Len(); got != 1 {
		t.Errorf("got %d warnings, want 1", got)
	}

	metadataLog.refuses = false
	r.expectProduce("a", []string{"orders"}, kafka.NoError)
	r.expectFirstWriter("orders", "a")
	r.expectHeld(tenant.Storage, 2*int64(len(sized(1000)))+storage.SegmentOverhead, 0)
}

// notServing is a broker that has lost its registration.
type notServing struct{ request.Cluster }

func (notServing) Serving() bool { return false }

func TestBrokerThatIsNotServingClaimsNothing(t *testing.T) {
	r := newFixture(t, withPools(tenant.Amounts{}))
	r.awaitingWriter("orders")
	r.Cluster = notServing{r.Cluster}
	r.connectWithID("a").produce(9, "orders", kafka.TopicID{}, sized(1000))
	r.expectFirstWriter("orders", "")
}
