package group

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/group/consumer"
	"kaasd/internal/group/epoch"
	"kaasd/internal/group/streams"
	"kaasd/internal/kafka"
	"kaasd/test/soak"
)

// rebalanceSimulation drives a group through joins, crashes, lost responses, topic
// changes, snapshots and restarts.
type rebalanceSimulation struct {
	*testBed
	rand      *rand.Rand
	groupType string
	members   []*testMember
}

const simulatedStatefulTasks = 7

func TestRebalancesAreSafeAndConverge(t *testing.T) {
	for _, groupType := range []string{consumer.Type, streams.Type} {
		for seed := range soak.Runs(25, 1000) {
			t.Run(fmt.Sprint(groupType, seed), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					bed := newStreamsBed(t, simulatedStatefulTasks, "group."+groupType+".assignment.interval.ms", fmt.Sprint(seed%2*1000))
					s := &rebalanceSimulation{testBed: bed, rand: rand.New(rand.NewPCG(seed, 0)), groupType: groupType}
					for range 400 {
						s.step()
					}
					s.checkConvergence()
				})
			})
		}
	}
}

func (s *rebalanceSimulation) step() {
	if len(s.members) < 2 {
		s.addMember()
		return
	}
	i := s.rand.IntN(len(s.members))
	switch m, n := s.members[i], s.rand.IntN(100); {
	case n < 5:
		s.addMember()
	case n < 7: // crash
		s.members = slices.Delete(s.members, i, i+1)
	case n < 10 && m.epoch > 0:
		s.restartMember(m)
	case n < 13:
		s.subscribe(m)
	case n < 15 && s.groupType == consumer.Type:
		s.createTopic("b", 1+s.rand.Int32N(9))
	case n < 17:
		s.must(s.shard.Load().snapshot(s.t.Context()))
	case n < 19:
		before := usage(s.Coordinator)
		if s.restart(); usage(s.Coordinator) != before {
			s.t.Fatalf("memory after a restart: got %v, want %v", usage(s.Coordinator), before)
		}
	case n < 27:
		s.tick()
	case n < 45:
		m.release()
	default:
		s.heartbeat(m, n < 60)
	}
}

func (s *rebalanceSimulation) addMember() {
	m := &testMember{id: fmt.Sprint(s.rand.Uint32())}
	if s.rand.IntN(3) == 0 {
		m.instance = new(m.id)
	}
	if s.groupType == streams.Type {
		m.process = fmt.Sprint(s.rand.IntN(3))
	}
	s.subscribe(m)
	s.members = append(s.members, m)
}

func (s *rebalanceSimulation) subscribe(m *testMember) {
	if s.groupType == consumer.Type {
		m.topics, m.quiet = []string{"b", "in", "log"}[s.rand.IntN(3):], false
		m.assignor = &[]string{"uniform", "range"}[s.rand.IntN(2)]
	}
}

func (s *rebalanceSimulation) restartMember(m *testMember) {
	if m.epoch = epoch.LeaveEpoch; m.instance != nil {
		m.epoch = epoch.StaticLeaveEpoch
	}
	s.beat(m)
	m.id += "+"
	m.reset()
}

func (m *testMember) reset() {
	m.epoch, m.owned, m.assigned, m.quiet = epoch.JoinEpoch, nil, nil, false
}

// tick lets time pass without expiring a live member.
func (s *rebalanceSimulation) tick() {
	for _, m := range s.members {
		m.release()
		s.heartbeat(m, false)
	}
	time.Sleep(5 * time.Second)
	synctest.Wait()
}

func (s *rebalanceSimulation) heartbeat(m *testMember, loseResponse bool) {
	switch result, err := s.send(m); {
	case loseResponse:
		m.quiet = false
	case kafka.CodeOf(err) == kafka.FencedMemberEpoch:
		m.reset()
	default:
		s.must(err)
		m.receive(result)
	}
	s.checkOwners()
}

// checkOwners checks that no unit is active twice, or used twice in one process.
func (s *rebalanceSimulation) checkOwners() {
	type use struct {
		epoch.Unit
		process string
	}
	owners := map[use]string{}
	for _, m := range s.members {
		claim := func(u use) {
			if other, taken := owners[u]; taken {
				s.t.Fatalf("%s and %s both use %v", m.id, other, u)
			}
			owners[u] = m.id
		}
		for _, u := range m.owned {
			if u.Role == epoch.Active {
				claim(use{Unit: u})
			}
			if u.Role = epoch.Active; m.process != "" {
				claim(use{u, m.process})
			}
		}
	}
}

func (s *rebalanceSimulation) checkConvergence() {
	for range 16 { // longer than the session timeout
		s.tick()
	}
	s.wantGroup(s.groupType, epoch.Stable, len(s.members))
	got, want := 0, map[string]int32{}
	for _, m := range s.members {
		got += len(m.owned)
		for _, name := range m.topics {
			topic, _ := s.meta.Image().Topic(name)
			want[name] = topic.Partitions
		}
		if m.process != "" {
			want["active"] = simulatedStatefulTasks + 2
		}
		if m.process != s.members[0].process {
			want["standby"] = simulatedStatefulTasks
		}
	}
	for _, n := range want {
		got -= int(n)
	}
	if got != 0 {
		s.t.Fatalf("the number of owned units differs from %v by %d", want, got)
	}
	time.Sleep(time.Hour)
	if synctest.Wait(); usage(s.Coordinator) != [numAccounts]int64{} {
		s.t.Errorf("the expired group still uses %v bytes", usage(s.Coordinator))
	}
}
