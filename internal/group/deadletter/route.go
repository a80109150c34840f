package deadletter

import (
	"errors"
	"fmt"

	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// Route is all that the metadata decides about the letters of one group and source partition.
type Route struct {
	Group          string
	Source, Target share.Key
	Tenant         string // the stored tenant of the group and the target, if any
	Copy           bool
	// LocalGroup and LocalSource are the names that the tenant's members see, or empty if they see none.
	LocalGroup, LocalSource string
}

var (
	errNoTarget     = errors.New("the group no longer has a dead-letter topic")
	errRouteChanged = kafka.Errorf(kafka.LeaderNotAvailable, "the group's dead-letter topic, configs or tenant have changed")
)

// findRoute returns a route, or the reason why its letters must be dropped.
func findRoute(m *metadata.Image, group string, k share.Key) (Route, error) {
	config := &m.GroupConfig(group).Share
	name := config.DeadLetterTopic
	if name == "" {
		return Route{}, errNoTarget
	}
	if err := m.CheckDeadLetterTenant(group, name); err != nil {
		return Route{}, errors.New(kafka.MessageOf(err))
	}
	source, hasSource := m.TopicByID(k.Topic)
	target, hasTarget := m.Topic(name)
	switch {
	case !hasSource:
		return Route{}, errors.New("the record's topic was deleted")
	case !hasTarget:
		return Route{}, fmt.Errorf("dead-letter topic %q does not exist", name)
	case !target.Settings.DeadLetters:
		return Route{}, fmt.Errorf("dead-letter topic %q does not have %s=true", name, metadata.DeadLetterEnableConfig)
	case target.ID == source.ID:
		return Route{}, fmt.Errorf("the record is from dead-letter topic %q itself", name)
	}
	r := Route{
		Group: group, Source: k, Target: share.Key{Topic: target.ID, Partition: k.Partition % target.Partitions},
		LocalGroup: group, LocalSource: source.Name,
	}
	owner := m.Tenants().OfName(group)
	// The owner of another tenant's record has let one user read it, and not all readers of the target.
	r.Copy = config.CopyFailed && m.Tenants().OfName(source.Name) == owner
	if owner != nil {
		r.Tenant = owner.Name
		r.LocalGroup = owner.Names.Local(kafka.GroupResource(group))
		r.LocalSource = owner.Names.Local(kafka.TopicResource(source.Name))
	}
	return r, nil
}

// check returns the target topic if the route is valid in m.
func (r Route) check(m *metadata.Image) (*metadata.Topic, error) {
	if current, err := findRoute(m, r.Group, r.Source); err != nil || current != r {
		return nil, errRouteChanged
	}
	target, _ := m.TopicByID(r.Target.Topic)
	return target, nil
}
