package config

import (
	"maps"
	"math"
	"net"
	"strconv"
	"strings"
	"time"

	"kaasd/internal/server"
	"kaasd/internal/storage"
)

// StaticConfigs returns the static broker configs for DescribeConfigs. It omits
// fields at their default so that they are reported as DEFAULT_CONFIG.
func (c Broker) StaticConfigs() map[string]string {
	all := c.fieldProperties()
	for name, value := range Default().fieldProperties() {
		if all[name] == value {
			delete(all, name)
		}
	}
	// These properties have no default.
	all["listeners"], all["advertised.listeners"], all["log.dirs"] = c.bound(), c.Advertised(), c.DataDir
	maps.Copy(all, c.Properties)
	return all
}

// fieldProperties returns the fields that DescribeConfigs exposes, by property
// name. It must not include secrets.
func (c Broker) fieldProperties() map[string]string {
	integer := func(n int64) string { return strconv.FormatInt(n, 10) }
	millis := func(d time.Duration) string {
		if d >= Never {
			return integer(math.MaxInt64)
		}
		return integer(d.Milliseconds())
	}
	return map[string]string{
		"node.id":                              integer(int64(c.NodeID)),
		"quota.window.num":                     integer(int64(c.Quota.Windows.Num)),
		"quota.window.size.seconds":            integer(int64(c.Quota.Windows.Size / time.Second)),
		"controller.quota.window.num":          integer(int64(c.Quota.Windows.MutationNum)),
		"controller.quota.window.size.seconds": integer(int64(c.Quota.Windows.MutationSize / time.Second)),
		"log.flush":                            flushName(c.Storage.Flush),
		"log.flush.interval.ms":                millis(c.Storage.FlushInterval),
		"log.retention.check.interval.ms":      millis(c.Storage.RetentionInterval),
		"producer.id.expiration.ms":            millis(c.Storage.ProducerExpiry),
		"max.connections":                      integer(int64(c.Network.MaxConnections)),
		"max.connections.per.ip":               integer(int64(c.Network.MaxConnectionsPerIP)),
		"connections.max.idle.ms":              millis(c.Network.IdleTimeout),
		"connections.max.reauth.ms":            millis(c.SessionLifetime),
		"socket.request.max.bytes":             integer(int64(c.Network.MaxRequest)),
		"queued.max.request.bytes":             integer(c.Budgets().Requests),
		"quota.model":                          c.Quota.Model,
		"sasl.enabled.mechanisms":              strings.Join(c.SASLMechanisms, ","),
	}
}

func flushName(f storage.Flush) string {
	switch f {
	case storage.FlushOS:
		return "os"
	case storage.FlushAlways:
		return "always"
	}
	return "interval"
}

func (c Broker) ListenerNames() []string {
	names := make([]string, len(c.Listeners))
	for i, l := range c.Listeners {
		names[i] = l.Name
	}
	return names
}

func (c Broker) bound() string {
	return joinListeners(c.Listeners, func(l server.Listener) string { return l.Address })
}

func (c Broker) Advertised() string {
	return joinListeners(c.Listeners, func(l server.Listener) string {
		if _, port, err := net.SplitHostPort(l.Address); err == nil && l.Port == 0 {
			return net.JoinHostPort(l.Host, port)
		}
		return l.Advertised()
	})
}

// joinListeners formats listeners in Kafka's syntax.
func joinListeners(all []server.Listener, address func(server.Listener) string) string {
	texts := make([]string, len(all))
	for i, l := range all {
		texts[i] = l.Name + "://" + address(l)
	}
	return strings.Join(texts, ",")
}
