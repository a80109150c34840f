package metadata

import (
	"maps"
	"net/url"
	"strconv"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// Origin is what a topic keeps from the request that created it. It is zero for a topic of
// a release that did not store it.
//
// The log stores it among the topic's configs, under reserved names.
// Topic.Configs does not contain them, so no client can see, set or remove them.
type Origin struct {
	Creator           tenant.Owner
	ReplicationFactor int16 // 0 if it was not stored

	// A consumer can cause a topic to be auto-created, so the creator owns only its partitions.
	AutoCreated bool
	FirstWriter tenant.Owner // of an auto-created topic
}

// AwaitsWriter reports whether the next client that produces to the topic becomes the
// owner of its records.
func (o Origin) AwaitsWriter() bool { return o.AutoCreated && o.FirstWriter.IsZero() }

// RecordOwner returns the owner of the topic's records and producer state.
func (o Origin) RecordOwner() tenant.Owner {
	if o.AutoCreated {
		return o.FirstWriter
	}
	return o.Creator
}

// The reserved config names. Values are percent-encoded, because JSON cannot hold invalid UTF-8.
const (
	creatorUserConfig       = "kaasd.creator.user"
	creatorClientIDConfig   = "kaasd.creator.client.id"
	replicationFactorConfig = "kaasd.replication.factor"
	autoCreatedConfig       = "kaasd.auto.created"
	writerUserConfig        = "kaasd.writer.user"
	writerClientIDConfig    = "kaasd.writer.client.id"
)

// With returns configs and o together, as TopicCreated stores them. It does not modify configs.
func (o Origin) With(configs map[string]string) map[string]string {
	if o == (Origin{}) {
		return configs
	}
	stored := make(map[string]string, len(configs)+3)
	maps.Copy(stored, configs)
	store := func(name, value string) {
		if value != "" {
			stored[name] = url.PathEscape(value)
		}
	}
	store(creatorUserConfig, o.Creator.User)
	store(creatorClientIDConfig, o.Creator.ClientID)
	store(writerUserConfig, o.FirstWriter.User)
	store(writerClientIDConfig, o.FirstWriter.ClientID)
	if o.AutoCreated {
		stored[autoCreatedConfig] = "true"
	}
	if o.ReplicationFactor != 0 {
		stored[replicationFactorConfig] = strconv.Itoa(int(o.ReplicationFactor))
	}
	return stored
}

// splitOrigin reverses Origin.With. An invalid reserved value counts as missing.
func splitOrigin(stored map[string]string) (o Origin, configs map[string]string) {
	for name, value := range stored {
		switch name {
		case creatorUserConfig:
			o.Creator.User, _ = url.PathUnescape(value)
		case creatorClientIDConfig:
			o.Creator.ClientID, _ = url.PathUnescape(value)
		case autoCreatedConfig:
			o.AutoCreated = value == "true"
		case writerUserConfig:
			o.FirstWriter.User, _ = url.PathUnescape(value)
		case writerClientIDConfig:
			o.FirstWriter.ClientID, _ = url.PathUnescape(value)
		case replicationFactorConfig:
			factor, _ := strconv.ParseInt(value, 10, 16)
			o.ReplicationFactor = int16(factor)
		default:
			if configs == nil {
				configs = map[string]string{}
			}
			configs[name] = value
		}
	}
	return o, configs
}

// keepOrigin adds the topic's origin to a change that replaces its configs.
func (m *Image) keepOrigin(c Change) Change {
	set, replacesConfigs := c.(TopicConfigsSet)
	if !replacesConfigs {
		return c
	}
	if t, exists := m.TopicByID(set.ID); exists {
		origin := t.Origin
		requested, _ := splitOrigin(set.Configs)
		if requested.ReplicationFactor != 0 {
			origin.ReplicationFactor = requested.ReplicationFactor // from SetReplicationFactor
		}
		if origin.AwaitsWriter() {
			origin.FirstWriter = requested.FirstWriter // from SetFirstWriter
		}
		set.Configs = origin.With(set.Configs)
	}
	return set
}

// SetReplicationFactor changes the number of replicas that a topic reports.
func (d *Draft) SetReplicationFactor(id kafka.TopicID, factor int16) error {
	t, err := d.requireTopic(id)
	if err != nil || t.Origin.ReplicationFactor == factor {
		return err
	}
	return d.Add(TopicConfigsSet{ID: id, Configs: Origin{ReplicationFactor: factor}.With(t.Configs)})
}

// SetFirstWriter gives the records of an auto-created topic an owner. It does nothing if they
// have one, or if the topic has been deleted.
func (d *Draft) SetFirstWriter(id kafka.TopicID, writer tenant.Owner) error {
	t, exists := d.TopicByID(id)
	if !exists || !t.Origin.AwaitsWriter() || writer.IsZero() {
		return nil
	}
	return d.Add(TopicConfigsSet{ID: id, Configs: Origin{FirstWriter: writer}.With(t.Configs)})
}
