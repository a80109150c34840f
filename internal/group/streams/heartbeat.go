package streams

import (
	"errors"
	"slices"

	"kaasd/internal/codec/message"
	"kaasd/internal/group/epoch"
	"kaasd/internal/kafka"
)

// Heartbeat is a StreamsGroupHeartbeat request. Nil fields are unchanged. The group
// retains the others.
type Heartbeat struct {
	epoch.Heartbeat
	Topology            *Topology
	Process             *string
	Endpoint            *message.StreamsEndpoint
	EndpointEpoch       int32
	Tags                []message.StreamsKeyValue
	Offsets, EndOffsets []message.StreamsTaskOffset
	Shutdown            bool
}

// Result is the response to a heartbeat.
type Result struct {
	epoch.Result
	Statuses      []message.StreamsStatus
	MissingTopics []message.StreamsTopicInfo // internal topics to create; read-only
	NeedsGraph    bool
	EndpointEpoch int32
	Endpoints     []message.StreamsEndpointPartitions // nil if the member knows them
}

// Check validates the fields that do not depend on a group.
func (h *Heartbeat) Check() error {
	if (h.Epoch == epoch.JoinEpoch) != (h.Topology != nil) {
		return kafka.Errorf(kafka.InvalidRequest, "a member must send its topology when it joins, and only then")
	}
	return h.Heartbeat.Check()
}

// Heartbeat handles a request that passed Check.
func (g *Group) Heartbeat(env *epoch.Env, h *Heartbeat) (result Result, err error) {
	var m *Member
	if h.Epoch < 0 {
		result.Result, err = g.Leave(env.Now, &h.Heartbeat)
	} else {
		m, err = g.admit(env, h)
	}
	if err == nil && h.Shutdown && g.progress.shutdownBy == "" {
		g.progress.shutdownBy = kafka.TruncateName(h.MemberID)
	}
	if m == nil {
		return result, err
	}
	config := &env.Config.Streams
	g.refreshLayout(env)
	if !env.Now.Before(g.delayedUntil) && g.AssignmentDue(env.Now, config.AssignmentInterval) {
		g.assign(env)
	}
	// After a lost response, Streams clients repeat their tasks but not the other fields.
	before := m.Assigned
	result.Result = g.Respond(env.Now, m, &h.Heartbeat, &config.MembershipConfig, h.Owned != nil && !slices.Equal(h.Owned, before))
	if m.Details.Endpoint != nil && !slices.Equal(before, m.Assigned) {
		g.progress.endpointChanges++
	}
	if g.progress.endpointChanges > 0 {
		result.EndpointEpoch = g.progress.endpointChanges + g.Epoch() // which covers members that leave
	}
	if result.EndpointEpoch != h.EndpointEpoch || h.Endpoint != nil {
		result.Endpoints = g.endpoints()
	}
	result.Statuses, result.MissingTopics = g.statuses(env, m), g.layout.missing
	result.NeedsGraph = len(g.graph) == 0 && m.Details.TopologyEpoch == g.topology.Epoch
	return result, nil
}

// admit validates a heartbeat and records what it reports. The first member of an
// empty group starts it afresh with its topology.
func (g *Group) admit(env *epoch.Env, h *Heartbeat) (*Member, error) {
	m, u, err := g.Find(&h.Heartbeat, &env.Config.Streams.MembershipConfig)
	if err != nil {
		return nil, err
	}
	first := !g.InUse()
	if first && !env.Reserve(h.Topology.size-g.topology.size) {
		return nil, epoch.ErrBudget
	}
	if err := g.checkTopology(m, h); err != nil {
		return nil, err
	}
	old := u
	u.Process, u.Details = epoch.ValueOr(h.Process, u.Process), u.Details.updated(h)
	if m, err = g.put(env, m, u); err != nil {
		return nil, err
	}
	if u.Process != old.Process || !slices.Equal(u.Details.Tags, old.Details.Tags) {
		g.Invalidate()
	}
	if u.Details.endpoint() != old.Details.endpoint() {
		g.progress.endpointChanges++
	}
	if first {
		g.topology, g.graph, g.layout, g.topologyChanged = h.Topology, nil, nil, true
		g.delayedUntil, g.progress.shutdownBy = env.Now.Add(env.Config.Streams.InitialDelay), ""
	}
	return m, nil
}

// put is Put, but ignores a running member's task offsets if they exceed the memory
// budget. They are only a hint for the assignor.
func (g *Group) put(env *epoch.Env, m *Member, u epoch.Update[Details]) (*Member, error) {
	updated, err := g.Put(env, m, u)
	if m == nil || !errors.Is(err, epoch.ErrBudget) {
		return updated, err
	}
	u.Details = new(*u.Details)
	u.Details.Offsets, u.Details.EndOffsets = m.Details.Offsets, m.Details.EndOffsets
	return g.Put(env, m, u)
}

// checkTopology checks a heartbeat's topology and tasks against the running topology.
// A task that m holds stays valid after its topic is recreated with fewer partitions.
// m is nil for a new member, which reports no tasks.
func (g *Group) checkTopology(m *Member, h *Heartbeat) error {
	if t := h.Topology; g.InUse() && t != nil && t.Epoch >= g.topology.Epoch && t.digest != g.topology.digest {
		return kafka.Errorf(kafka.InvalidRequest, "the topology differs from that of the group's members; stop all instances before changing it")
	}
	if g.layout == nil || g.layout.problem != nil {
		return nil
	}
	for _, u := range h.Owned {
		if exists := u.Partition >= 0 && u.Partition < g.layout.tasks[u.Subtopology]; !exists && !m.Holds(u) {
			return kafka.Errorf(kafka.InvalidRequest, "task %s_%d is not part of the topology", u.Subtopology, u.Partition)
		}
	}
	return nil
}

func (g *Group) statuses(env *epoch.Env, m *Member) (all []message.StreamsStatus) {
	add := func(code int8, format string, args ...any) { all = append(all, *newStatus(code, format, args...)) }
	if m.Details.TopologyEpoch < g.topology.Epoch {
		add(StaleTopology, "topology epoch %d is older than the group's epoch %d", m.Details.TopologyEpoch, g.topology.Epoch)
	}
	if g.layout.problem != nil {
		all = append(all, *g.layout.problem)
	}
	if g.progress.shutdownBy != "" {
		add(ShutdownApplication, "member %s asked the application to shut down", g.progress.shutdownBy)
	}
	if env.Now.Before(g.delayedUntil) {
		add(AssignmentDelayed, "waiting for more members (streams.initial.rebalance.delay.ms)")
	} else if g.AssignmentEpoch() < g.Epoch() {
		add(AssignmentDelayed, "waiting for streams.assignment.interval.ms to pass, or for the memory budget for groups")
	}
	hasTag := func(key string) bool { return m.Details.tag(key) != "" }
	if missing := slices.DeleteFunc(slices.Clone(env.Config.Streams.RackAwareTags), hasTag); len(missing) > 0 {
		add(MissingClientTags, "set client.tag.KEY for the keys %v (streams.rack.aware.assignment.tags)", missing)
	}
	return all
}

// endpoints lists the input partitions of each member that serves interactive queries.
func (g *Group) endpoints() []message.StreamsEndpointPartitions {
	all := []message.StreamsEndpointPartitions{}
	for _, m := range g.Members() {
		if m.Details.Endpoint != nil {
			active, standby := m.Assigned.Split(func(u epoch.Unit) bool { return u.Role == epoch.Active })
			all = append(all, message.StreamsEndpointPartitions{
				UserEndpoint: *m.Details.Endpoint, ActivePartitions: g.inputPartitions(active), StandbyPartitions: g.inputPartitions(standby)})
		}
	}
	return all
}

func (g *Group) inputPartitions(tasks epoch.Set) (inputs []message.StreamsTopicPartitions) {
	for r, partitions := range tasks.ByResource() {
		for _, topic := range g.topology.inputs[r.Subtopology] {
			// A topic can have fewer partitions than its subtopology has tasks.
			if n, _ := slices.BinarySearch(partitions, g.layout.partitions[topic]); n > 0 {
				inputs = append(inputs, message.StreamsTopicPartitions{Topic: topic, Partitions: partitions[:n]})
			}
		}
	}
	return inputs
}
