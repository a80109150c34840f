// Command localcluster runs etcd, MinIO and kaasd brokers on loopback until it is
// interrupted, and then deletes their data. "make cluster" runs it.
//
//	localcluster [-brokers N] [-etcd N] [-kaasd PATH] [-- BROKER FLAGS]
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"kaasd/test/harness"
)

func main() {
	brokers := flag.Int("brokers", 3, "number of brokers; 0 runs only etcd and MinIO")
	members := flag.Int("etcd", 1, "number of etcd members")
	binary := flag.String("kaasd", "dist/kaasd", "path of the kaasd binary")
	flag.Parse()
	if err := run(*binary, *brokers, *members, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "localcluster:", err)
		os.Exit(1)
	}
}

func run(binary string, brokers, members int, flags []string) (err error) {
	if members < 1 {
		return fmt.Errorf("etcd needs at least one member, not %d", members)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	c := &harness.Cluster{Binary: binary, Prefix: "kaasd", Flags: flags}
	if c.Dir, err = os.MkdirTemp("", "kaasd-cluster-"); err != nil {
		return err
	}
	defer os.RemoveAll(c.Dir)
	if c.Etcd, err = harness.StartEtcd(c.Dir, members); err != nil {
		return err
	}
	defer c.Etcd.Close()
	if c.MinIO, err = harness.StartMinIO(c.Dir); err != nil {
		return err
	}
	defer c.MinIO.Kill()
	defer c.Close()
	c.LogDir = c.Dir
	if err := c.Grow(brokers); err != nil {
		return err
	}

	fmt.Println("store flags:", strings.Join(c.StoreFlags(), " "))
	for i, m := range c.Etcd.Members {
		fmt.Printf("etcd member %d: %s, process %d\n", i+1, m.URL(), m.PID())
	}
	for _, n := range c.Nodes {
		fmt.Printf("broker %d: %s, http://%s, process %d, log %s\n", n.ID, n.Address, n.HTTP, n.PID(), n.LogFile)
	}
	fmt.Println("bootstrap servers:", strings.Join(c.Addresses(), ","))
	if brokers > 0 {
		first := c.Nodes[0]
		fmt.Printf("web UI: http://%s/ui/\n", first.HTTP)
		fmt.Printf("status: %s cluster status --http http://%s\n", binary, first.HTTP)
	}
	fmt.Println("Press Ctrl-C to stop the cluster and delete its data.")
	<-ctx.Done()
	return nil
}
