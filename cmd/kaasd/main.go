// Command kaasd is a Kafka-compatible broker that several teams can share. It also
// provides the commands that administer it.
package main

import (
	"context"
	"os"

	"kaasd/internal/cli"
)

// Set by the linker, as in -X main.version=1.2.3.
var version, revision, buildDate string

func main() {
	os.Exit(cli.Run(context.Background(), os.Args[1:], cli.Options{
		Stdin:  os.Stdin,
		Stdout: os.Stdout,
		Stderr: os.Stderr,
		Env:    os.Environ(),
		Build:  cli.Build{Version: version, Revision: revision, Date: buildDate},
	}))
}
