package handlers

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
)

// withoutMemory serves a request whose reservations fail. It returns the first one, or 0,
// and the bytes that were allocated before it.
func (p *peer) withoutMemory(key kafka.APIKey, version int16, req codec.Message) (reserved, allocated int64) {
	p.t.Helper()
	errFull := errors.New("no memory")
	var before, after runtime.MemStats
	request := &server.Request{Frame: p.frame(key, version, req), Received: time.Now()}
	request.ReserveWith(func(bytes int64) error {
		runtime.ReadMemStats(&after)
		reserved = bytes
		allocated = int64(after.TotalAlloc - before.TotalAlloc)
		return errFull
	})
	runtime.ReadMemStats(&before)
	response, err := p.session.Serve(p.ctx, request)
	if response.Payload != nil {
		response.Payload.Release()
	}
	if errors.Is(err, errFull) != (reserved > 0) {
		p.t.Errorf("%s: got the error %v after a reservation of %d bytes", key, err, reserved)
	}
	return reserved, allocated
}

// expectWait requires that a request reserves memory before it builds its response.
func (p *peer) expectWait(key kafka.APIKey, version int16, req codec.Message) {
	p.t.Helper()
	if reserved, allocated := p.withoutMemory(key, version, req); reserved == 0 || allocated > reserved/2 {
		p.t.Errorf("%s v%d: reserved %d bytes after allocating %d, want a reservation first", key, version, reserved, allocated)
	}
}

func (p *peer) expectNoWait(key kafka.APIKey, version int16, req codec.Message) {
	p.t.Helper()
	if reserved, _ := p.withoutMemory(key, version, req); reserved > 0 {
		p.t.Errorf("%s v%d: reserved %d bytes for a small response, want none", key, version, reserved)
	}
}

func TestListingsOfUsersReserveMemoryFirst(t *testing.T) {
	users := make([]string, 2000)
	for i := range users {
		users[i] = fmt.Sprintf(`{"username":"u%d","authType":"scram-sha-512",`+
			`"scram":{"salt":"c2FsdA==","storedKey":%q,"serverKey":%[2]q,"iterations":4096}}`, i, strings.Repeat("A", 86)+"==")
	}
	r := newFixture(t, func(s *setup) {
		s.credentials = `{"users":[` + strings.Join(users, ",") + `]}`
		s.superUsers = "User:ANONYMOUS"
	})
	p := r.connect(plainListener)
	var acls []message.CreateAclsCreation
	for i := range users {
		name := fmt.Sprint("u", i)
		r.set(entry("user="+name, "producer_byte_rate", 1024.0))
		acls = append(acls, rule("User:"+name, kafka.OpRead, kafka.ResourceTopic, name))
	}
	createACLs(p, acls...)

	p.expectWait(kafka.KeyDescribeClientQuotas, 1, &message.DescribeClientQuotasRequest{})
	p.expectWait(kafka.KeyDescribeUserScramCredentials, 0, &message.DescribeUserScramCredentialsRequest{})
	const anyValue = 1
	filter := &message.DescribeAclsRequest{ResourceTypeFilter: anyValue, PatternTypeFilter: anyValue, Operation: anyValue, PermissionType: anyValue}
	p.expectWait(kafka.KeyDescribeAcls, 3, filter)

	filter.PrincipalFilter = new("User:u1")
	p.expectNoWait(kafka.KeyDescribeAcls, 3, filter)
	p.expectNoWait(kafka.KeyDescribeClientQuotas, 1, &message.DescribeClientQuotasRequest{
		Components: []message.DescribeClientQuotasComponent{{EntityType: kafka.EntityUser, Match: new("u1")}}})
}

func TestListingsOfTokensReserveMemoryFirst(t *testing.T) {
	r := withShopAndBank(t)
	p := r.sessionOf("admin")
	for range 300 {
		if code := createToken(p); code != kafka.NoError {
			t.Fatal(code)
		}
	}
	p.expectWait(kafka.KeyDescribeDelegationToken, 3, &message.DescribeDelegationTokenRequest{})
}

func TestListingsOfTopicsReserveMemoryFirst(t *testing.T) {
	r := newFixture(t)
	for i := range 1500 {
		r.topic(fmt.Sprint("t", i), 1)
	}
	p := r.connect(plainListener)
	p.expectWait(kafka.KeyListConfigResources, 1, &message.ListConfigResourcesRequest{})
	p.expectWait(kafka.KeyElectLeaders, 2, &message.ElectLeadersRequest{})
}

func TestManyProducersReserveMemory(t *testing.T) {
	r := newFixture(t)
	id := r.topic("t", 1).ID
	p := r.connect(plainListener)
	for producer := range int64(1500) {
		p.produce(13, "", id, sequenced(producer, 0))
	}
	req := &message.DescribeProducersRequest{Topics: []message.DescribeProducersTopic{{Name: "t", PartitionIndexes: []int32{0}}}}
	if reserved, _ := p.withoutMemory(kafka.KeyDescribeProducers, 0, req); reserved == 0 {
		t.Error("got no reservation")
	}
}

func TestDescriptionsOfGroupsReserveMemoryFirst(t *testing.T) {
	r := newFixture(t)
	r.topic("t", 50)
	p := r.connect(plainListener)
	commit := &message.OffsetCommitRequest{GroupID: "g", GenerationIDOrMemberEpoch: -1, Topics: []message.OffsetCommitTopic{{Name: "t"}}}
	for i := range int32(50) {
		partition := message.OffsetCommitPartition{PartitionIndex: i, CommittedMetadata: new(strings.Repeat("x", 4000))}
		commit.Topics[0].Partitions = append(commit.Topics[0].Partitions, partition)
	}
	p.send(kafka.KeyOffsetCommit, 8, commit)
	join := joinRequest("g", "")
	join.Protocols[0].Metadata = make([]byte, 200<<10)
	p.newMember(9, join)

	groups := []string{"none", "g"}
	p.expectWait(kafka.KeyDescribeGroups, 5, &message.DescribeGroupsRequest{Groups: groups})
	p.expectWait(kafka.KeyConsumerGroupDescribe, 1, &message.ConsumerGroupDescribeRequest{GroupIDs: groups})
	p.expectWait(kafka.KeyShareGroupDescribe, 1, &message.ShareGroupDescribeRequest{GroupIDs: groups})
	p.expectWait(kafka.KeyStreamsGroupDescribe, 1, &message.StreamsGroupDescribeRequest{GroupIDs: groups})
	p.expectWait(kafka.KeyDescribeShareGroupOffsets, 0,
		&message.DescribeShareGroupOffsetsRequest{Groups: []message.DescribeShareGroupOffsetsGroup{{GroupID: "g"}}})
	fetch := func(topics []message.OffsetFetchTopic) codec.Message {
		return &message.OffsetFetchRequest{GroupID: "g", Topics: topics, Groups: []message.OffsetFetchGroup{{GroupID: "g", MemberEpoch: -1, Topics: topics}}}
	}
	for _, version := range []int16{7, 9} {
		p.expectWait(kafka.KeyOffsetFetch, version, fetch(nil))
		p.expectNoWait(kafka.KeyOffsetFetch, version, fetch([]message.OffsetFetchTopic{{Name: "t", PartitionIndexes: []int32{0}}}))
	}

	p.expectNoWait(kafka.KeyDescribeGroups, 5, &message.DescribeGroupsRequest{Groups: groups[:1]})
	r.deny(kafka.OpDescribe, kafka.GroupResource("g"))
	p.expectNoWait(kafka.KeyDescribeGroups, 5, &message.DescribeGroupsRequest{Groups: groups})
}
