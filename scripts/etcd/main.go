// Command etcd is the etcd server for tests and "make cluster". Under the name etcdutl, it
// runs that tool's snapshot and defrag commands. It is built from source because Debian
// and conda-forge package 3.4, and kaasd needs 3.6 or later.
//
// go.mod selects etcd 3.7. 3.6.mod selects etcd 3.6 with the same versions of other
// modules, so that the two builds share most compiled packages.
package main

import (
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/etcdutl/v3/etcdutl"
	"go.etcd.io/etcd/server/v3/etcdmain"
)

func main() {
	if filepath.Base(os.Args[0]) != "etcdutl" {
		etcdmain.Main(os.Args)
		return
	}
	etcdutl.OutputFormat = "simple"
	root := &cobra.Command{Use: "etcdutl"}
	root.AddCommand(etcdutl.NewSnapshotCommand(), etcdutl.NewDefragCommand(), etcdutl.NewVersionCommand())
	if root.Execute() != nil {
		os.Exit(1)
	}
}
