//go:build nocluster

package broker

import "errors"

var errNoCluster = errors.New("cluster.etcd.endpoints: this binary was built with the nocluster tag (use a standard build, or remove the cluster settings)")

func newClusterBackend(*Broker) (backend, error) { return nil, errNoCluster }
