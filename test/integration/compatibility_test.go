package integration

import (
	"crypto/pbkdf2"
	"encoding/base64"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
)

// compatibilityCase is a non-obvious behavior of Kafka 4.4.0 or its clients.
type compatibilityCase struct {
	name string
	// ids lists recorded exchanges that show the behavior. The shape of each recorded
	// response must contain want. TestRecordedExchanges compares kaasd with them.
	ids, want string
	check     func(t *testing.T, b *brokertest.Broker) // optional check against a live broker
}

var compatibilityCases = []compatibilityCase{
	{name: "librdkafka and kafka-go send bytes after the body", ids: "3.1-3 29.3-8 51.0-8 51.0-9"},
	{name: "unknown tagged fields are skipped", ids: "3.9-3", want: "Brokers=some"},
	{name: "unsupported ApiVersions version gets a v0 response",
		ids: "18.-1-1 18.6-1 18.6-2 18.7-1 18.7-2 18.127-1 18.127-2 18.32767-1 18.32767-2", want: "UNSUPPORTED_VERSION ApiKeys=some"},
	{name: "ApiVersions above the maximum needs a flexible header", check: tooHighWithoutTags},
	{name: "invalid software name is rejected in the request's version", ids: "18.3-4 18.3-6 18.3-7", want: "INVALID_REQUEST ApiKeys=empty"},
	{name: "ApiVersions v5 checks the cluster and node IDs", ids: "18.5-8 18.5-11", want: "REBOOTSTRAP_REQUIRED ApiKeys=empty"},
	{name: "franz-go commits by topic id in the classic protocol too", ids: "8.10-1 8.10-2 8.10-4", want: "ErrorCode=NONE"},
	{name: "franz-go and Java 4.4 fetch offsets by topic id", ids: "9.10-1 9.10-2 9.10-4 9.10-5", want: "ErrorCode=NONE"},
	{name: "successful describe has an empty error message", ids: "48.1-10 32.4-1 50.0-8 36.0-1 36.2-1", want: "ErrorMessage=empty"},
	{name: "successful alter has a null error message", ids: "49.1-11 44.1-5 60.2-1", want: "ErrorMessage=null"},
	{name: "JoinGroup errors have an empty protocol up to v6", ids: "11.0-2 11.1-2 11.2-2 11.3-2 11.4-1 11.5-1 11.6-1", want: "ProtocolName=empty"},
	{name: "JoinGroup errors have a null protocol from v7", ids: "11.7-1 11.8-1 11.9-1", want: "ProtocolName=null"},
	{name: "null records are rejected without a disconnect", check: nullRecords},
	{name: "failed acks=0 produce closes the connection", ids: "0.9-12 0.9-13"},

	{name: "Java sends ApiVersions before and after authentication", check: javaLogin},
	{name: "kafka-python 2.0.2 sends raw SASL tokens and expects an empty frame", check: rawSASLTokens},
	{name: "kaasd accepts the repeated nonce of librdkafka 2.0.2", check: repeatedNonce},
	{name: "wrong password gets an error and a disconnect", ids: "36.0-2 36.0-6 36.1-9 36.2-6 36.2-12 36.2-14", want: "SASL_AUTHENTICATION_FAILED", check: wrongPasswordDisconnects},
	{name: "SASL token after authentication is rejected", ids: "36.0-4 36.1-6 36.2-9", want: "ILLEGAL_SASL_STATE"},
	{name: "unexpected request before authentication closes the connection", ids: "3.1-4 18.0-4 36.1-5 17.1-12"},
	{name: "authorization ID other than the username is rejected", ids: "36.0-5 36.2-10", want: "SASL_AUTHENTICATION_FAILED"},
	{name: "authorization ID equal to the username is accepted", ids: "36.1-1 36.2-11", want: "ErrorCode=NONE"},

	{name: "clients may set the LogAppendTime attribute", ids: "0.9-15", want: "ErrorCode=NONE"},
	{name: "nonzero base offset is rejected", check: baseOffsets},
	{name: "invalid compressed data is rejected", check: compressedGarbage},
	{name: "duplicate sequence, sequence gap and stale epoch", check: sequences},
	{name: "new producer may start at any sequence", check: firstSequence},
	{name: "Produce needs exactly one complete v2 batch", ids: "0.3-4 0.7-10 0.7-11 0.7-12", want: "INVALID_RECORD"},
	{name: "zstd needs Produce v7", ids: "0.6-3", want: "UNSUPPORTED_COMPRESSION_TYPE"},

	{name: "byte and connection rates must be integers", ids: "49.0-20 49.0-22 49.0-23 49.0-25 49.1-27 49.1-29 49.1-30 49.1-32", want: "INVALID_REQUEST"},
	{name: "request percentages and mutation rates may be fractions", ids: "49.0-21 49.0-24 49.1-28 49.1-31", want: "ErrorCode=NONE"},
	{name: "quotas must be finite and positive",
		ids:  "49.0-15 49.0-16 49.0-17 49.0-18 49.0-19 49.0-26 49.0-27 49.0-28 49.0-29 49.0-30 49.1-22 49.1-23 49.1-24 49.1-33 49.1-34 49.1-35 49.1-36 49.1-37",
		want: "INVALID_REQUEST"},
	{name: "byte rates must fit int64 and connection rates int32", ids: "49.0-31 49.0-33 49.0-36 49.1-38 49.1-40 49.1-43 49.1-44", want: "INVALID_REQUEST"},
	{name: "2^63 is a valid byte rate", ids: "49.0-34 49.1-41", want: "ErrorCode=NONE"},
	{name: "duplicate entity gets one result", ids: "49.1-19", want: "INVALID_REQUEST"},
	{name: "duplicate quota key is rejected", ids: "49.0-13 49.0-14 49.1-20 49.1-21", want: "INVALID_REQUEST"},
	{name: "duplicate entity type is accepted", ids: "49.0-44 49.1-51", want: "ErrorCode=NONE"},
	{name: "removing an unset quota and an empty op list succeed", ids: "49.0-40 49.0-50 49.1-47 49.1-57", want: "ErrorCode=NONE"},
	{name: "<default> is an ordinary username", check: literalDefaultUsername},
	{name: "unknown entity type in a filter is rejected", ids: "48.0-21 48.1-28", want: "UNSUPPORTED_VERSION"},
	{name: "invalid filter combination is rejected",
		ids: "48.0-10 48.0-22 48.0-23 48.0-24 48.1-18 48.1-29 48.1-30 48.1-31 48.1-32", want: "INVALID_REQUEST"},
	{name: "kaasd sets both SCRAM mechanisms at once, unlike Kafka", check: bothMechanisms},
	{name: "null topic config value is rejected", ids: "19.7-18", want: "INVALID_CONFIG"},
	{name: "TOPIC_ALREADY_EXISTS precedes validation errors", ids: "19.7-26 19.7-27", want: "TOPIC_ALREADY_EXISTS"},
	{name: "ElectLeaders without topics covers all partitions", ids: "43.0-3 43.2-11", want: "ErrorCode=NONE"},
	{name: "Metadata v10 and v11 by topic ID fail without cluster data", ids: "3.10-2 3.11-2", want: "Brokers=empty ClusterID=null ControllerID=negative"},
	{name: "invalid config operation is rejected", ids: "44.1-11 44.1-12 44.1-13 44.1-14 44.1-15", want: "INVALID_REQUEST"},
}

func TestCompatibilityCases(t *testing.T) {
	t.Parallel()
	byID := map[string]*exchange{}
	for _, r := range recordings(t) {
		byID[r.ID] = r
	}
	for _, f := range compatibilityCases {
		t.Run(f.name, func(t *testing.T) {
			for id := range strings.FieldsSeq(f.ids) {
				f.checkRecording(t, byID[id], id)
			}
			if f.check != nil {
				f.check(t, brokertest.Start(t, kafkaModel, acceptAnyTimestamp, withCredentials(t, recordedUsers)))
			}
			if f.ids == "" && f.check == nil {
				t.Error("the case has neither recordings nor a check")
			}
		})
	}
}

// checkRecording verifies that r shows the behavior and is not exempt from comparison.
func (f compatibilityCase) checkRecording(t *testing.T, r *exchange, id string) {
	t.Helper()
	if r == nil || differenceReason(id) != "" {
		t.Errorf("recording %s is missing or listed as a difference", id)
		return
	}
	if f.want == "" {
		return
	}
	key, version, _ := codec.PeekKey(r.Request)
	lines := strings.Join(shapeOf(newReplayFixture(t, r, key, version).recorded).lines(), "\n")
	if !strings.Contains(lines, f.want) {
		t.Errorf("shape of %s does not contain %q:\n%s", id, f.want, lines)
	}
}

func tooHighWithoutTags(t *testing.T, b *brokertest.Broker) {
	p := dial(t, b.Plain)
	p.writeRaw(framed(header(18, 6)))
	p.expectClosed()
}

func nullRecords(t *testing.T, b *brokertest.Broker) {
	p := dial(t, b.Plain)
	p.newTopic("t")
	if got := p.produceOne(7, produceRequest("t", 1, nil)); got.ErrorCode != kafka.InvalidRecord {
		t.Errorf("got %s", got.ErrorCode)
	}
	p.versions()
}

func javaLogin(t *testing.T, b *brokertest.Broker) {
	p := dial(t, b.SASL)
	first := p.versions()
	if code := p.login("admin", "admin-pw"); code != kafka.NoError {
		t.Fatalf("log in: %s", code)
	}
	second := call[message.ApiVersionsResponse](p, 4, &message.ApiVersionsRequest{ClientSoftwareName: "apache-kafka-java", ClientSoftwareVersion: "4.4.0"})
	if !slices.Equal(first.ApiKeys, second.ApiKeys) {
		t.Error("the API list changed after authentication")
	}
}

func rawSASLTokens(t *testing.T, b *brokertest.Broker) {
	for password, ok := range map[string]bool{"admin-pw": true, "bad": false} {
		p := dial(t, b.SASL)
		call[message.SaslHandshakeResponse](p, 0, &message.SaslHandshakeRequest{Mechanism: "PLAIN"})
		p.writeRaw(framed([]byte("admin\x00admin\x00" + password)))
		if !ok {
			p.expectClosed()
		} else if got := p.readFrame(); len(got) != 0 {
			t.Errorf("got %x, want an empty frame", got)
		}
	}
}

func repeatedNonce(t *testing.T, b *brokertest.Broker) {
	user := account{"scram1", "x", kafka.ScramSHA256}
	dial(t, b.Plain).upsertScram(user)
	p := dial(t, b.SASL)
	call[message.SaslHandshakeResponse](p, 1, &message.SaslHandshakeRequest{Mechanism: "SCRAM-SHA-256"})
	first := call[message.SaslAuthenticateResponse](p, 1, &message.SaslAuthenticateRequest{AuthBytes: []byte("n,,n=scram1,r=mine")})
	last := clientFinalWithRepeatedNonce(t, user, "mine", string(first.AuthBytes))
	if got := call[message.SaslAuthenticateResponse](p, 1, &message.SaslAuthenticateRequest{AuthBytes: []byte(last)}); got.ErrorCode != kafka.NoError {
		t.Errorf("got %s", got.ErrorCode)
	}
}

// clientFinalWithRepeatedNonce builds a SCRAM client-final-message (RFC 5802) with the
// client nonce prepended to the combined nonce.
func clientFinalWithRepeatedNonce(t *testing.T, user account, nonce, challenge string) string {
	t.Helper()
	fields := strings.Split(challenge, ",") // r=, s=, i=
	salt, err := base64.StdEncoding.DecodeString(fields[1][2:])
	if err != nil {
		t.Fatal(err)
	}
	iterations, err := strconv.Atoi(fields[2][2:])
	if err != nil {
		t.Fatal(err)
	}
	m := user.mechanism
	salted, err := pbkdf2.Key(m.Hash, user.password, salt, iterations, m.KeySize())
	if err != nil {
		t.Fatal(err)
	}
	last := "c=biws,r=" + nonce + fields[0][2:]
	key := m.HMAC(salted, "Client Key")
	signature := m.HMAC(m.Sum(key), "n="+user.name+",r="+nonce+","+challenge+","+last)
	for i := range key {
		key[i] ^= signature[i]
	}
	return last + ",p=" + base64.StdEncoding.EncodeToString(key)
}

func wrongPasswordDisconnects(t *testing.T, b *brokertest.Broker) {
	p := dial(t, b.SASL)
	if code := p.login("admin", "bad"); code != kafka.SASLAuthenticationFailed {
		t.Errorf("got %s", code)
	}
	p.expectClosed()
}

func baseOffsets(t *testing.T, b *brokertest.Broker) {
	p := dial(t, b.Plain)
	p.newTopic("t")
	bad := batch(10)
	bad[7] = 77
	if got, _ := p.produce("t", bad); got.ErrorCode != kafka.InvalidRecord {
		t.Errorf("got %s", got.ErrorCode)
	}
}

// compressedGarbage replays batches that name a codec but hold uncompressed data. Kafka
// returns UNKNOWN_SERVER_ERROR for both.
func compressedGarbage(t *testing.T, _ *brokertest.Broker) {
	b := brokertest.Start(t, acceptAnyTimestamp)
	dial(t, b.Plain).newTopic("raw-t")
	for id, want := range map[string]kafka.Code{"0.9-5": kafka.InvalidRecord, "0.9-14": kafka.InvalidRecord} {
		if got := resend(t, dial(t, b.Plain), id); got.ErrorCode != want {
			t.Errorf("%s: %s", id, got.ErrorCode)
		}
	}
}

// resend sends a recorded Produce request and returns its partition's result.
func resend(t *testing.T, p *rawClient, id string) message.ProduceResponsePartition {
	t.Helper()
	all := recordings(t)
	r := all[slices.IndexFunc(all, func(r *exchange) bool { return r.ID == id })]
	key, version, _ := codec.PeekKey(r.Request)
	p.writeRaw(framed(r.Request))
	_, body, err := codec.ParseResponseHeader(p.readFrame(), version >= 9)
	if err != nil || key != kafka.KeyProduce {
		t.Fatal(err, key)
	}
	var resp message.ProduceResponse
	if err := codec.Decode(body, version, version >= 9, &resp, 1<<20); err != nil {
		t.Fatal(err)
	}
	return resp.Responses[0].PartitionResponses[0]
}

// sequences replays the recorded batches of one idempotent producer.
func sequences(t *testing.T, b *brokertest.Broker) {
	p := dial(t, b.Plain)
	call[message.CreateTopicsResponse](p, 7, &message.CreateTopicsRequest{TimeoutMs: 1000, Topics: []message.CreateTopicsTopic{{Name: "raw-t", NumPartitions: 2, ReplicationFactor: 1}}})
	for _, step := range []struct {
		id     string
		code   kafka.Code
		offset int64
	}{
		{"0.9-17", kafka.NoError, 0},                  // epoch 0, sequence 0
		{"0.9-18", kafka.NoError, 1},                  // sequence 1
		{"0.9-19", kafka.NoError, 0},                  // sequence 0 again
		{"0.9-9", kafka.OutOfOrderSequenceNumber, -1}, // sequence 5
		{"0.9-20", kafka.NoError, 2},                  // epoch 1
		{"0.9-10", kafka.InvalidProducerEpoch, -1},    // epoch 0
	} {
		if got := resend(t, p, step.id); got.ErrorCode != step.code || got.BaseOffset != step.offset {
			t.Errorf("%s: %s at %d, want %s at %d", step.id, got.ErrorCode, got.BaseOffset, step.code, step.offset)
		}
	}
}

func firstSequence(t *testing.T, b *brokertest.Broker) {
	p := dial(t, b.Plain)
	p.newTopic("t")
	p.mustProduce("t", record.NewBuilder(record.None).Producer(4711, 0, 4).Add(time.Now().UnixMilli(), nil, []byte("v")).Batch())
}

func literalDefaultUsername(t *testing.T, b *brokertest.Broker) {
	p := dial(t, b.Plain)
	p.alterEntity(entityOf(named(kafka.EntityUser, "<default>")), set(kafka.ProducerByteRate, 100))
	all := p.describeAll(1, false).Entries
	if len(all) != 1 || stringOrEmpty(all[0].Entity[0].EntityName) != "<default>" {
		t.Errorf("got %+v", all)
	}
}

func bothMechanisms(t *testing.T, b *brokertest.Broker) {
	p := dial(t, b.Plain)
	req := &message.AlterUserScramCredentialsRequest{}
	for _, m := range []kafka.ScramMechanism{kafka.ScramSHA256, kafka.ScramSHA512} {
		req.Upsertions = append(req.Upsertions, message.AlterUserScramCredentialsUpsertion{
			Name: "u", Mechanism: int8(m), Iterations: 4096, Salt: []byte("salt"), SaltedPassword: make([]byte, m.KeySize())})
	}
	p.alterScram(req)
}
