package classic

import (
	"encoding/binary"
	"fmt"
	"testing"
	"time"
)

// Protocol selection must be linear. Comparing all pairs would take minutes here.
func TestVeryManyProtocols(t *testing.T) {
	o := defaultOptions
	o.InitialDelay = 0
	ids := 0
	g := New(&o, func() string { ids++; return fmt.Sprint(ids) }, epoch)
	joins := make([]*JoinRequest, 2)
	for i := range joins {
		joins[i] = &JoinRequest{SessionTimeout: time.Minute, RebalanceTimeout: time.Minute, ProtocolType: consumerProtocolType}
		for j := range 100_000 {
			joins[i].Protocols = append(joins[i].Protocols, Protocol{Name: fmt.Sprintf("%d-%d", i, j)})
		}
		joins[i].Protocols = append(joins[i].Protocols, Protocol{Name: "common"}, Protocol{Name: "common"})
	}
	first := g.Join(epoch, joins[0])
	second := g.Join(epoch, joins[1])
	joins[0].MemberID = first.Value().MemberID
	g.Join(epoch, joins[0])
	if got := second.Value(); got.Err != nil || got.Protocol != "common" {
		t.Errorf("got protocol %q, %v, want common", got.Protocol, got.Err)
	}
	if g.peakProtocols < 100_000 {
		t.Errorf("got a peak of %d protocols, want at least 100000", g.peakProtocols)
	}
	for range 2 {
		g.remove(g.ordered[0])
	}
	if len(g.support) > 0 || g.peakProtocols > 0 {
		t.Errorf("got %d protocols and a peak of %d in an empty group, want 0", len(g.support), g.peakProtocols)
	}
}

// Subscriptions must be parsed once, not once per topic.
func TestVeryManySubscriptions(t *testing.T) {
	const members, topics = 100, 3_000
	o := defaultOptions
	g := New(&o, nil, epoch)
	var metadata []byte
	metadata = binary.BigEndian.AppendUint32(append(metadata, 0, 1), topics)
	for i := range topics {
		name := fmt.Sprintf("topic-%05d", i)
		metadata = append(binary.BigEndian.AppendUint16(metadata, uint16(len(name))), name...)
	}
	for i := range members {
		g.insert(&member{id: fmt.Sprint(i), protocols: []Protocol{{Name: "range", Metadata: metadata}}})
	}
	g.protocolType = consumerProtocolType
	g.transition(Stable, epoch)
	canExpire, _ := g.OffsetExpiry()
	subscribed := g.Subscriptions()
	for i := range 2 * topics {
		name, want := fmt.Sprintf("topic-%05d", i), i < topics
		if subscribed(name) != want || canExpire(name) == want {
			t.Fatalf("%s: got subscribed=%v, canExpire=%v, want subscribed=%v", name, subscribed(name), canExpire(name), want)
		}
	}
}
