package produce_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
)

// awaitingWriter creates topics as a consumer's Metadata request does.
func awaitingWriter(r *Fixture, names ...string) {
	origin := metadata.Origin{Creator: tenant.Owner{User: "reader"}, AutoCreated: true}
	for _, name := range names {
		r.Commit(metadata.TopicCreated{Name: name, ID: NewTopicID(), Partitions: 1, Configs: origin.With(nil)})
	}
}

// expectProduce sends 1,000 bytes to each topic in one request, and checks the error codes.
func expectProduce(r *Fixture, clientID string, topics []string, want ...kafka.Code) {
	r.T.Helper()
	req := &message.ProduceRequest{Acks: -1, TimeoutMs: 1000}
	for _, name := range topics {
		req.TopicData = append(req.TopicData, ProduceTo(name, kafka.TopicID{}, 0, -1, Sized(1000)).TopicData...)
	}
	var got []kafka.Code
	for _, t := range r.ConnectWithID(clientID).Send(kafka.KeyProduce, 9, req).Message.(*message.ProduceResponse).Responses {
		got = append(got, t.PartitionResponses[0].ErrorCode)
	}
	if !slices.Equal(got, want) {
		r.T.Errorf("%s produces to %v: got %v, want %v", clientID, topics, got, want)
	}
}

func expectFirstWriter(r *Fixture, topic, clientID string) {
	r.T.Helper()
	if t, _ := r.Metadata.Image().Topic(topic); t.Origin.FirstWriter.ClientID != clientID {
		r.T.Errorf("the first writer of %s is %+v, want the client ID %q", topic, t.Origin.FirstWriter, clientID)
	}
}

func TestClaimNeedsTheWritePermission(t *testing.T) {
	r := NewFixture(t, WithPools(tenant.Amounts{}), func(s *Setup) { s.Authorizer = AllowList{"WRITE TOPIC:own"} })
	awaitingWriter(r, "own", "foreign")
	expectProduce(r, "a", []string{"own", "foreign"}, kafka.NoError, kafka.TopicAuthorizationFailed)
	expectFirstWriter(r, "own", "a")
	expectFirstWriter(r, "foreign", "")
}

func TestClaimsOfARequestStopAtTheWritersLimit(t *testing.T) {
	r := NewFixture(t, WithPools(tenant.Amounts{tenant.Storage: 1500}))
	awaitingWriter(r, "taken", "first", "second")
	expectProduce(r, "b", []string{"taken"}, kafka.NoError)
	expectProduce(r, "a", []string{"taken", "first", "second"}, kafka.NoError, kafka.NoError, kafka.PolicyViolation)
	expectProduce(r, "b", []string{"second"}, kafka.NoError)
	expectFirstWriter(r, "taken", "b")
	expectFirstWriter(r, "first", "a")
	expectFirstWriter(r, "second", "b")
}

// The disk's budget is up to a second old, and producers do not retry POLICY_VIOLATION.
func TestClaimLeavesAFullDiskToTheLog(t *testing.T) {
	r := NewFixture(t, WithPools(tenant.Amounts{}))
	awaitingWriter(r, "orders")
	r.Tenants.SetFree(tenant.Storage, 0)
	expectProduce(r, "a", []string{"orders"}, kafka.NoError)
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
	r := NewFixture(t, WithPools(tenant.Amounts{}), func(s *Setup) {
		s.WrapMetadata = func(l storage.Log) storage.Log {
			metadataLog.Log = l
			return metadataLog
		}
	})
	awaitingWriter(r, "orders")
	metadataLog.refuses = true
	expectProduce(r, "a", []string{"orders"}, kafka.NoError)
	expectFirstWriter(r, "orders", "")
	r.ExpectHeld(tenant.Storage, 0, 0)
	if got := r.Lines.FilterMessageSnippet("cannot store the first writer").Len(); got != 1 {
		t.Errorf("got %d warnings, want 1", got)
	}

	metadataLog.refuses = false
	expectProduce(r, "a", []string{"orders"}, kafka.NoError)
	expectFirstWriter(r, "orders", "a")
	r.ExpectHeld(tenant.Storage, 2*int64(len(Sized(1000)))+storage.SegmentOverhead, 0)
}

func TestBrokerThatIsNotServingClaimsNothing(t *testing.T) {
	r := NewFixture(t, WithPools(tenant.Amounts{}))
	awaitingWriter(r, "orders")
	r.Cluster = NotServing{Cluster: r.Cluster}
	r.ConnectWithID("a").Produce(9, "orders", kafka.TopicID{}, Sized(1000))
	expectFirstWriter(r, "orders", "")
}
