// Command etcd is the etcd server for tests and "make cluster". It is built from
// source because Debian and conda-forge package 3.4, and kaasd needs 3.6 or later.
package main

import (
	"os"

	"go.etcd.io/etcd/server/v3/etcdmain"
)

func main() { etcdmain.Main(os.Args) }
