package broker

import (
	"kaasd/internal/admin"
	"kaasd/internal/config"
)

func (b *Broker) topicStatus() []admin.Topic {
	if !b.opened.Load() {
		return nil
	}
	image := b.metadata.Image()
	topics := make([]admin.Topic, len(image.Topics()))
	for i, t := range image.Topics() {
		topics[i] = admin.Topic{
			Name: t.Name, Tenant: image.Tenants().OwnerOf(t.Name), Partitions: t.Partitions, SizeBytes: b.partitions.TopicSize(t),
			CleanupPolicy: image.TopicValue("cleanup.policy", t.Configs), RetentionMs: -1,
			RetentionBytes: max(t.Settings.Log.RetentionBytes, -1),
			Owner:          b.tenants.TenantOf(t.Name, t.Origin.RecordOwner()),
		}
		if age := t.Settings.Log.RetentionAge; age >= 0 {
			topics[i].RetentionMs = age.Milliseconds()
		}
		if total := image.TotalOf(t); total.Covers() && !total.Observed {
			topics[i].TotalRetentionBytes = total.Bytes
		}
		if received, sent, ok := b.partitions.Traffic(t); ok {
			topics[i].ReceivedBytes, topics[i].SentBytes = &received, &sent
		}
	}
	return topics
}

func (b *Broker) groupStatus() []admin.Group {
	if !b.opened.Load() {
		return nil
	}
	tenants := b.metadata.Image().Tenants()
	var groups []admin.Group
	for _, s := range b.groups.Statuses(b.partitionOffsets) {
		g := admin.Group{
			Name: s.Name, Tenant: tenants.OwnerOf(s.Name), Owner: s.Owner,
			Type: s.Type, State: s.State, Members: s.Members, Topics: []admin.TopicLag{},
		}
		for _, t := range s.Topics {
			g.Lag += t.Lag
			g.Topics = append(g.Topics, admin.TopicLag{Topic: t.Topic, Lag: t.Lag, DeletedUnread: t.Deleted})
		}
		groups = append(groups, g)
	}
	return groups
}

// diskStatus returns nil if the data is in memory or the file system cannot be queried.
func (b *Broker) diskStatus() *admin.Disk {
	total, free, err := b.store.Disk()
	if err != nil || b.cfg.DataDir == config.InMemory {
		return nil
	}
	_, reserve, _ := b.store.FreeSpace()
	return &admin.Disk{TotalBytes: total, FreeBytes: free, ReserveBytes: reserve}
}
