package handlers_test

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
)

// withoutMemory serves a request whose reservations fail. It returns the first one, or 0,
// and the bytes that were allocated before it.
func withoutMemory(p *Peer, key kafka.APIKey, version int16, req codec.Message) (reserved, allocated int64) {
	p.T.Helper()
	errFull := errors.New("no memory")
	var before, after runtime.MemStats
	request := &server.Request{Frame: p.Frame(key, version, req), Received: time.Now()}
	request.ReserveWith(func(bytes int64) error {
		runtime.ReadMemStats(&after)
		reserved = bytes
		allocated = int64(after.TotalAlloc - before.TotalAlloc)
		return errFull
	})
	runtime.ReadMemStats(&before)
	response, err := p.Session.Serve(p.Ctx, request)
	if response.Payload != nil {
		response.Payload.Release()
	}
	if errors.Is(err, errFull) != (reserved > 0) {
		p.T.Errorf("%s: got the error %v after a reservation of %d bytes", key, err, reserved)
	}
	return reserved, allocated
}

// expectWait requires that a request reserves memory before it builds its response.
func expectWait(p *Peer, key kafka.APIKey, version int16, req codec.Message) {
	p.T.Helper()
	if reserved, allocated := withoutMemory(p, key, version, req); reserved == 0 || allocated > reserved/2 {
		p.T.Errorf("%s v%d: reserved %d bytes after allocating %d, want a reservation first", key, version, reserved, allocated)
	}
}

func expectNoWait(p *Peer, key kafka.APIKey, version int16, req codec.Message) {
	p.T.Helper()
	if reserved, _ := withoutMemory(p, key, version, req); reserved > 0 {
		p.T.Errorf("%s v%d: reserved %d bytes for a small response, want none", key, version, reserved)
	}
}

func TestListingsOfUsersReserveMemoryFirst(t *testing.T) {
	users := make([]string, 2000)
	for i := range users {
		users[i] = fmt.Sprintf(`{"username":"u%d","authType":"scram-sha-512",`+
			`"scram":{"salt":"c2FsdA==","storedKey":%q,"serverKey":%[2]q,"iterations":4096}}`, i, strings.Repeat("A", 86)+"==")
	}
	r := NewFixture(t, func(s *Setup) {
		s.Credentials = `{"users":[` + strings.Join(users, ",") + `]}`
		s.SuperUsers = "User:ANONYMOUS"
	})
	p := r.Connect(PlainListener)
	var acls []message.CreateAclsCreation
	for i := range users {
		name := fmt.Sprint("u", i)
		r.Set(Entry("user="+name, "producer_byte_rate", 1024.0))
		acls = append(acls, Rule("User:"+name, kafka.OpRead, kafka.ResourceTopic, name))
	}
	CreateACLs(p, acls...)

	expectWait(p, kafka.KeyDescribeClientQuotas, 1, &message.DescribeClientQuotasRequest{})
	expectWait(p, kafka.KeyDescribeUserScramCredentials, 0, &message.DescribeUserScramCredentialsRequest{})
	const anyValue = 1
	filter := &message.DescribeAclsRequest{ResourceTypeFilter: anyValue, PatternTypeFilter: anyValue, Operation: anyValue, PermissionType: anyValue}
	expectWait(p, kafka.KeyDescribeAcls, 3, filter)

	deletion := message.DeleteAclsFilter{ResourceTypeFilter: anyValue, PatternTypeFilter: anyValue, Operation: anyValue, PermissionType: anyValue}
	expectWait(p, kafka.KeyDeleteAcls, 3, &message.DeleteAclsRequest{Filters: []message.DeleteAclsFilter{deletion}})
	deletion.PrincipalFilter = new("User:u2")
	expectNoWait(p, kafka.KeyDeleteAcls, 3, &message.DeleteAclsRequest{Filters: []message.DeleteAclsFilter{deletion}})

	filter.PrincipalFilter = new("User:u1")
	expectNoWait(p, kafka.KeyDescribeAcls, 3, filter)
	expectNoWait(p, kafka.KeyDescribeClientQuotas, 1, &message.DescribeClientQuotasRequest{
		Components: []message.DescribeClientQuotasComponent{{EntityType: kafka.EntityUser, Match: new("u1")}}})
}

func TestListingsOfTokensReserveMemoryFirst(t *testing.T) {
	r := WithShopAndBank(t)
	p := r.SessionOf("admin")
	for range 300 {
		if code := CreateToken(p); code != kafka.NoError {
			t.Fatal(code)
		}
	}
	expectWait(p, kafka.KeyDescribeDelegationToken, 3, &message.DescribeDelegationTokenRequest{})
}

func TestListingsOfTopicsReserveMemoryFirst(t *testing.T) {
	r := NewFixture(t)
	for i := range 1500 {
		r.Topic(fmt.Sprint("t", i), 1)
	}
	p := r.Connect(PlainListener)
	expectWait(p, kafka.KeyListConfigResources, 1, &message.ListConfigResourcesRequest{})
	expectWait(p, kafka.KeyElectLeaders, 2, &message.ElectLeadersRequest{})
}

func TestManyProducersReserveMemory(t *testing.T) {
	r := NewFixture(t)
	id := r.Topic("t", 1).ID
	p := r.Connect(PlainListener)
	for producer := range int64(1500) {
		p.Produce(13, "", id, Sequenced(producer, 0))
	}
	req := &message.DescribeProducersRequest{Topics: []message.DescribeProducersTopic{{Name: "t", PartitionIndexes: []int32{0}}}}
	if reserved, _ := withoutMemory(p, kafka.KeyDescribeProducers, 0, req); reserved == 0 {
		t.Error("got no reservation")
	}
}

func TestDescriptionsOfGroupsReserveMemoryFirst(t *testing.T) {
	r := NewFixture(t)
	r.Topic("t", 50)
	p := r.Connect(PlainListener)
	commit := &message.OffsetCommitRequest{GroupID: "g", GenerationIDOrMemberEpoch: -1, Topics: []message.OffsetCommitTopic{{Name: "t"}}}
	for i := range int32(50) {
		partition := message.OffsetCommitPartition{PartitionIndex: i, CommittedMetadata: new(strings.Repeat("x", 4000))}
		commit.Topics[0].Partitions = append(commit.Topics[0].Partitions, partition)
	}
	p.Send(kafka.KeyOffsetCommit, 8, commit)
	join := JoinRequest("g", "")
	join.Protocols[0].Metadata = make([]byte, 200<<10)
	p.NewMember(9, join)

	groups := []string{"none", "g"}
	expectWait(p, kafka.KeyDescribeGroups, 5, &message.DescribeGroupsRequest{Groups: groups})
	expectWait(p, kafka.KeyConsumerGroupDescribe, 1, &message.ConsumerGroupDescribeRequest{GroupIDs: groups})
	expectWait(p, kafka.KeyShareGroupDescribe, 1, &message.ShareGroupDescribeRequest{GroupIDs: groups})
	expectWait(p, kafka.KeyStreamsGroupDescribe, 1, &message.StreamsGroupDescribeRequest{GroupIDs: groups})
	expectWait(p, kafka.KeyDescribeShareGroupOffsets, 0,
		&message.DescribeShareGroupOffsetsRequest{Groups: []message.DescribeShareGroupOffsetsGroup{{GroupID: "g"}}})
	fetch := func(topics []message.OffsetFetchTopic) codec.Message {
		return &message.OffsetFetchRequest{GroupID: "g", Topics: topics, Groups: []message.OffsetFetchGroup{{GroupID: "g", MemberEpoch: -1, Topics: topics}}}
	}
	for _, version := range []int16{7, 9} {
		expectWait(p, kafka.KeyOffsetFetch, version, fetch(nil))
		expectNoWait(p, kafka.KeyOffsetFetch, version, fetch([]message.OffsetFetchTopic{{Name: "t", PartitionIndexes: []int32{0}}}))
	}

	expectNoWait(p, kafka.KeyDescribeGroups, 5, &message.DescribeGroupsRequest{Groups: groups[:1]})
	r.Deny(kafka.OpDescribe, kafka.GroupResource("g"))
	expectNoWait(p, kafka.KeyDescribeGroups, 5, &message.DescribeGroupsRequest{Groups: groups})
}
