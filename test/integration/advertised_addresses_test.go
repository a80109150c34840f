package integration

import (
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// Every response advertises the listener that received the request. IPv6 hosts have no
// brackets, which the Java client would treat as part of the name.
func TestAdvertisedAddresses(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, withCredentials(t, credentials(t, alice)), func(c *broker.Config) {
		c.Listeners[0].Host, c.Listeners[0].Port = "::1", 9992
		c.Listeners[1].Host, c.Listeners[1].Port = "broker.example.com", 19992
	})
	inside, outside := dial(t, b.Listeners()[0].Address), dialAs(t, b.Listeners()[1].Address, "alice", "a-secret")
	for p, want := range map[*rawClient]string{inside: "[::1]:9992", outside: "broker.example.com:19992"} {
		advertised := map[string]string{}
		for version := range int16(14) {
			meta := call[message.MetadataResponse](p, version, &message.MetadataRequest{Topics: []message.MetadataRequestTopic{}})
			advertised["Metadata"] = hostPort(meta.Brokers[0].Host, meta.Brokers[0].Port)
			if len(meta.Brokers) != 1 || advertised["Metadata"] != want || version > 0 && meta.ControllerID != meta.Brokers[0].NodeID {
				t.Errorf("Metadata %d: %+v, controller %d", version, meta.Brokers, meta.ControllerID)
			}
		}
		for version := range int16(6) {
			found := call[message.FindCoordinatorResponse](p, version, &message.FindCoordinatorRequest{Key: "g", CoordinatorKeys: []string{"g"}})
			host, port, code := found.Host, found.Port, found.ErrorCode
			if version >= 4 {
				host, port, code = found.Coordinators[0].Host, found.Coordinators[0].Port, found.Coordinators[0].ErrorCode
			}
			if code != kafka.NoError || hostPort(host, port) != want {
				t.Errorf("FindCoordinator %d: %s, %s %d", version, code, host, port)
			}
		}
		for version := range int16(3) {
			cluster := call[message.DescribeClusterResponse](p, version, &message.DescribeClusterRequest{EndpointType: 1})
			if got := cluster.Brokers[0]; len(cluster.Brokers) != 1 || hostPort(got.Host, got.Port) != want || cluster.ControllerID != got.BrokerID {
				t.Errorf("DescribeCluster %d: %+v, controller %d", version, cluster.Brokers, cluster.ControllerID)
			}
		}
	}
}

func TestListenersAdvertiseOwnAddress(t *testing.T) {
	t.Parallel()
	b, _ := startWithCredentials(t, credentials(t, alice))
	for address, p := range map[string]*rawClient{b.Plain: dial(t, b.Plain), b.SASL: dialAs(t, b.SASL, "alice", "a-secret")} {
		meta := call[message.MetadataResponse](p, 12, &message.MetadataRequest{Topics: []message.MetadataRequestTopic{}})
		cluster := call[message.DescribeClusterResponse](p, 0, &message.DescribeClusterRequest{})
		if got := hostPort(meta.Brokers[0].Host, meta.Brokers[0].Port); got != address || meta.ControllerID != 1 {
			t.Errorf("Metadata advertises %s, want %s", got, address)
		}
		if got := hostPort(cluster.Brokers[0].Host, cluster.Brokers[0].Port); got != address || cluster.ClusterID != b.ClusterID() {
			t.Errorf("DescribeCluster advertises %s, want %s", got, address)
		}
	}
}
