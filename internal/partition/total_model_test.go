package partition

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"kaasd/internal/metadata"
	"kaasd/test/soak"
)

// totalModel changes a site at random, and checks each deletion against its own account of the rules.
type totalModel struct {
	*site
	random    *rand.Rand
	totals    map[string]int // the enforced ones, by prefix
	topics    map[string]*modelTopic
	deletions int
}

type modelTopic struct {
	exempt  bool
	sizes   []int
	earlier []earlierSizes
}

// earlierSizes may still be in a broker's report.
type earlierSizes struct {
	until time.Time
	sizes []int
}

func TestTotalRetentionModel(t *testing.T) {
	seeds := uint64(12)
	if soak.On {
		seeds = 600
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			setup := []struct{ brokers, total int }{{1, 60}, {1, 0}, {3, 0}, {3, 0}}[seed%4]
			runSite(t, setup.brokers, int64(setup.total), func(s *site) {
				m := &totalModel{
					site: s, random: rand.New(rand.NewPCG(seed, 0)),
					totals: map[string]int{"": setup.total}, topics: map[string]*modelTopic{},
				}
				m.run()
			})
		})
	}
}

func (m *totalModel) run() {
	for range 300 {
		apply := m.plan(m.random.IntN(len(m.brokers)))
		for range m.random.IntN(4) {
			m.change()
		}
		apply()
		m.checkDeletions()
		m.wait(time.Duration(m.random.IntN(1000)) * time.Millisecond)
	}
	for id := range m.brokers {
		m.silence(id, false)
	}
	for range 3 {
		for id := range m.brokers {
			m.plan(id)()
			m.checkDeletions()
		}
		m.wait(time.Second)
	}
	m.checkTotalsAreMet()
	if m.deletions == 0 {
		m.t.Error("the history has no deletion")
	}
}

func (m *totalModel) change() {
	r := m.random
	name := fmt.Sprintf("%c.%d", 'a'+r.IntN(3), r.IntN(3))
	t := m.topics[name]
	broker := r.IntN(len(m.brokers))
	configs := coveredConfigs[r.IntN(len(coveredConfigs))]
	exempt := r.IntN(4) == 0
	if exempt {
		configs = exemptingConfigs[r.IntN(len(exemptingConfigs))]
	}
	switch n := r.IntN(100); {
	case t == nil:
		m.topics[name] = &modelTopic{exempt: exempt, sizes: make([]int, 1+r.IntN(4))}
		m.create(name, configs, m.topics[name].sizes...)
	case n < 3:
		m.commit(metadata.TopicDeleted{ID: m.topic(name).ID})
		delete(m.topics, name)
	case n < 12:
		m.configure(name, configs)
		t.exempt = exempt
	case n < 28:
		m.move(name, r.Int32N(int32(len(t.sizes))), broker)
	case n < 31:
		m.restart(broker)
	case n < 36:
		m.silence(broker, r.IntN(2) == 0)
	case n < 45 && m.totals[""] == 0:
		m.changeTenant([]string{"a", "b"}[r.IntN(2)]) // the topics "c." have no tenant
	default:
		index, units := r.IntN(len(t.sizes)), 1+r.IntN(10)
		m.write(name, int32(index), units)
		t.sizes[index] += units
	}
}

func (m *totalModel) changeTenant(name string) {
	total := 1 + m.random.IntN(80)
	delete(m.totals, name+".")
	switch m.random.IntN(10) {
	case 0:
		m.commit(metadata.TenantSet{Name: name})
	case 1:
		m.setTotal(name, 0, "")
	case 2:
		m.setTotal(name, int64(total), "mode=observe")
	default:
		m.setTotal(name, int64(total), "")
		m.totals[name+"."] = total
	}
}

// covered returns the topics that count toward the total of a prefix.
func (m *totalModel) covered(prefix string) map[string]*modelTopic {
	topics := maps.Clone(m.topics)
	maps.DeleteFunc(topics, func(name string, t *modelTopic) bool {
		return m.totals[prefix] == 0 || t.exempt || !strings.HasPrefix(name, prefix)
	})
	return topics
}

// largestSizes returns the most that a broker may count for each partition.
func (m *totalModel) largestSizes(t *modelTopic) []int {
	sizes := slices.Clone(t.sizes)
	for _, e := range t.earlier {
		if len(m.brokers) == 1 || time.Since(e.until) > 10*time.Second {
			continue
		}
		for i := range sizes {
			sizes[i] = max(sizes[i], e.sizes[i])
		}
	}
	return sizes
}

// shareBeside returns what an endless demand gets of a capacity beside others.
func shareBeside(capacity float64, others []int) float64 {
	slices.Sort(others)
	for len(others) > 0 && float64(others[0]) < capacity/float64(len(others)+1) {
		capacity -= float64(others[0])
		others = others[1:]
	}
	return capacity / float64(len(others)+1)
}

func sum(sizes []int) (n int) {
	for _, size := range sizes {
		n += size
	}
	return n
}

// mustKeep returns the share of a partition, or its whole size if no total covers it.
func (m *totalModel) mustKeep(name string, index int) float64 {
	t := m.topics[name]
	for prefix, total := range m.totals {
		covered := m.covered(prefix)
		if covered[name] == nil {
			continue
		}
		delete(covered, name)
		var others []int
		for _, other := range covered {
			others = append(others, sum(m.largestSizes(other)))
		}
		return shareBeside(shareBeside(float64(total), others), slices.Delete(m.largestSizes(t), index, index+1))
	}
	return float64(t.sizes[index])
}

func (m *totalModel) checkDeletions() {
	for name, t := range m.topics {
		for index, size := range m.sizes(name) {
			if size == t.sizes[index] {
				continue
			}
			m.deletions++
			if want := m.mustKeep(name, index); float64(size) < want-1e-9 {
				m.t.Fatalf("partition %d of %s fell from %d to %d, want at least %.2f", index, name, t.sizes[index], size, want)
			}
		}
	}
	for name, t := range m.topics {
		if sizes := m.sizes(name); !slices.Equal(sizes, t.sizes) {
			t.earlier = append(t.earlier, earlierSizes{time.Now(), t.sizes})
			t.sizes = sizes
		}
	}
}

// checkTotalsAreMet allows one segment for each partition.
func (m *totalModel) checkTotalsAreMet() {
	for prefix, allowed := range m.totals {
		used := 0
		for _, t := range m.covered(prefix) {
			used += sum(t.sizes)
			allowed += len(t.sizes)
		}
		if used > allowed {
			m.t.Errorf("the topics %q hold %d, want at most %d", prefix, used, allowed)
		}
	}
}
