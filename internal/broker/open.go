package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"kaasd/internal/auth"
	"kaasd/internal/certificate"
	"kaasd/internal/cluster"
	"kaasd/internal/handlers"
	"kaasd/internal/metadata"
	"kaasd/internal/partition"
	"kaasd/internal/server"
	"kaasd/internal/storage"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

// open locks and recovers the data directory and creates the components that depend on
// it.
func (b *Broker) open() error {
	if err := b.openStorage(); err != nil {
		return err
	}
	if err := b.openTransactions(); err != nil {
		return err
	}
	if err := b.openHandlers(); err != nil {
		return err
	}
	if err := b.openServer(); err != nil {
		return err
	}
	b.registerStateMetrics()
	b.recovery.Store(nil)
	b.opened.Store(true)
	return nil
}

// close releases the resources of a failed open.
func (b *Broker) close() {
	done, cancel := context.WithCancel(context.Background())
	cancel()
	if b.server != nil {
		_ = b.server.Run(done)
	}
	if b.store != nil {
		_ = b.store.Run(done)
	}
}

func (b *Broker) openStorage() error {
	o := segment.DefaultOptions()
	o.Dir, o.NodeID, o.ClusterID = b.cfg.DataDir, int32(b.cfg.NodeID), b.cfg.ClusterID
	o.FlushInterval, o.FlushThreads, o.DiskReserve = b.cfg.Storage.FlushInterval, b.cfg.Storage.FlushThreads, b.cfg.Storage.DiskReserve
	budgets := b.cfg.Budgets()
	o.IndexCacheBytes, o.ProducerBytes, o.ReadBufferBytes = budgets.IndexCache, budgets.Producers, budgets.ReadBuffers
	switch {
	case b.cfg.Storage.FS != nil:
		o.FS = b.cfg.Storage.FS
	case b.cfg.DataDir == InMemory && budgets.InMemoryData > 0:
		o.FS, o.DiskReserve = vfs.BoundedMemory(budgets.InMemoryData), 0
	case b.cfg.DataDir == InMemory:
		o.FS = vfs.Memory()
	}
	b.fs = o.FS
	o.BootID, o.FlushAlways = cmp.Or(b.cfg.Storage.BootID, o.BootID), b.cfg.Storage.Flush == storage.FlushAlways
	o.RetentionInterval, o.ProducerExpiry = b.cfg.Storage.RetentionInterval, b.cfg.Storage.ProducerExpiry
	o.StrictTopics = []string{metadata.LogPartition.Topic}
	o.Recovering = func(r segment.Recovery) { b.recovery.Store(&r) }
	store, err := segment.Open(o, b.log, b.reg)
	if errors.Is(err, segment.ErrKafkaDir) {
		return &BadFile{err}
	}
	if err != nil {
		return &BadSetting{"data.dir", err}
	}
	b.store = store
	log, err := store.Open(metadata.LogPartition, metadata.LogID, metadata.LogConfig())
	if err != nil {
		return fmt.Errorf("open the metadata log: %w", err)
	}
	if err := b.checkMetadata(log); err != nil {
		return &BadFile{err}
	}
	names := b.cfg.listenerNames()
	properties, err := metadata.ParseProperties(b.properties(), names)
	if err != nil {
		return err
	}
	b.metadata, err = metadata.Open(context.Background(), log, metadata.Options{
		NodeID: b.cfg.NodeID, Listeners: names, Properties: properties, Flush: b.cfg.Storage.Flush, FlushInterval: b.cfg.Storage.FlushInterval,
		SCRAMBudget: b.cfg.Budgets().SCRAM, ACLBudget: b.cfg.Budgets().ACLs, GroupConfigBudget: b.cfg.Budgets().GroupConfigs,
	}, b.log, b.reg)
	if err != nil {
		return &BadFile{err}
	}
	b.openQuotas()
	b.partitions = partition.Open(store, b.metadata, b.log, b.reg)
	b.configureCleaner()
	return b.openGroups()
}

// checkMetadata rejects a data directory that has topic logs but no metadata.
// partition.Open would remove those logs as belonging to deleted topics.
func (b *Broker) checkMetadata(log storage.Log) error {
	if o := log.Offsets(); o.End > o.Start {
		return nil
	}
	for _, p := range b.store.Partitions() {
		if !p.IsInternal() {
			return fmt.Errorf("data directory %s: %s is empty, but topic logs such as %s exist (restore it from a backup, or use another directory)",
				b.cfg.DataDir, metadata.LogPartition, p.TopicPartition)
		}
	}
	return nil
}

func (b *Broker) openHandlers() error {
	authorizer, err := b.authorizer()
	if err != nil {
		return err
	}
	o := handlers.DefaultOptions()
	o.FetchSessionMemory = b.cfg.Budgets().FetchSessions
	o.Mechanisms, o.MaxRequest = b.cfg.SASLMechanisms, b.cfg.Network.MaxRequest
	o.LogDir, o.CertificateNames, o.SessionLifetime = b.logDir(), b.cfg.TLS.Names, b.cfg.SessionLifetime
	o.EntryRequiredFor = b.cfg.CredentialsRequiredFor
	o.FailedLoginsPerIP = b.cfg.Network.FailedLoginsPerIP
	o.DecompressionBytes = b.cfg.Budgets().Decompression
	for _, l := range b.cfg.Listeners {
		switch {
		case l.Protocol.SASL():
			o.SASLListeners = append(o.SASLListeners, l.Name)
		case l.Protocol.TLS() && b.cfg.TLS.clientAuth(l) != certificate.None:
			o.CertificateListeners = append(o.CertificateListeners, l.Name)
		}
	}
	secrets, err := b.configureSASL(&o)
	if err != nil {
		return err
	}
	b.handlers = handlers.New(o, handlers.Dependencies{
		Cluster:    cluster.NewSingleNode(b.store.ClusterID(), b.cfg.NodeID, b.store.Epoch()),
		Partitions: b.partitions, ProducerIDs: b.producerIDs, Transactions: b.transactions, DiskSpace: b.store.Disk,
		Metadata: b.metadata, Groups: b.groups, Quotas: b.quotas, Authorizer: authorizer,
		Secrets: secrets, Tokens: b.tokens, Credentials: b.credentials.Snapshot, LogLevel: b.cfg.Level,
		CloseSessions: func(match func(server.Session) bool) { b.server.CloseSessions(match) },
	}, b.log, b.reg)
	return nil
}

// logDir returns the absolute path of the data directory.
func (b *Broker) logDir() string {
	if b.cfg.DataDir == InMemory {
		return InMemory
	}
	if abs, err := filepath.Abs(b.cfg.DataDir); err == nil {
		return abs
	}
	return b.cfg.DataDir
}

// authorizer returns the configured authorizer and subscribes it to ACL changes.
func (b *Broker) authorizer() (auth.Authorizer, error) {
	if !b.cfg.Access.Enabled {
		return auth.AllowAll{}, nil
	}
	a, err := auth.NewStandard(strings.Join(b.cfg.Access.SuperUsers, ";"), b.cfg.Access.AllowEveryoneIfNoACL)
	if err != nil {
		return nil, err
	}
	a.Use(auth.NewIndex(b.metadata.Image().ACLs()))
	b.metadata.Subscribe(func(old, next *metadata.Image) {
		if !old.SameACLs(next) {
			a.Use(auth.NewIndex(next.ACLs()))
		}
	})
	return a, nil
}

func (b *Broker) openServer() error {
	o := server.DefaultOptions()
	o.Listeners, o.Admitter = b.cfg.Listeners, admitter{b.quotas}
	o.ContainerHost = b.cfg.ContainerHost
	if b.advertised != nil {
		o.Advertise = b.advertised.advertise
	}
	n := b.cfg.Network
	o.MaxConnections, o.MaxConnectionsPerIP = n.MaxConnections, n.MaxConnectionsPerIP
	o.IdleTimeout, o.WriteTimeout = n.IdleTimeout, n.WriteTimeout
	// Reserve a fifth of shutdown.timeout for syncing the logs.
	o.DrainTimeout = b.cfg.ShutdownTimeout * 4 / 5
	budgets := b.cfg.Budgets()
	o.MaxRequestBytes, o.RequestMemory, o.ConnectionMemory = n.MaxRequest, budgets.Requests, budgets.Connections
	b.server = server.New(o, b.handlers, b.log, b.reg)
	b.credentials.Subscribe(b.applyCredentials)
	if err := b.server.Listen(); err != nil {
		return &BadSetting{"listeners", fmt.Errorf("listeners: %w", err)}
	}
	return nil
}
