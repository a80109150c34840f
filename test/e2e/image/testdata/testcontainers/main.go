// This program starts an image with Testcontainers' Kafka module and prints the broker's address.
package main

import (
	"context"
	"fmt"
	"log"
	"net/netip"
	"os"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/network"
	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/modules/kafka"
)

func main() {
	ctx := context.Background()
	c, err := kafka.Run(ctx, os.Args[1], testcontainers.WithHostConfigModifier(func(h *container.HostConfig) {
		h.PortBindings = network.PortMap{network.MustParsePort("9093/tcp"): {{HostIP: netip.MustParseAddr("127.0.0.1")}}}
	}))
	if err != nil {
		log.Fatal(err)
	}
	brokers, err := c.Brokers(ctx)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(brokers[0])
}
