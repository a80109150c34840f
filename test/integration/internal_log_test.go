package integration

import (
	"errors"
	"os"
	"strings"
	"testing"

	"go.uber.org/zap"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/storage/vfs"
)

// deniedFile is a file system in which one file belongs to another user.
type deniedFile struct {
	vfs.FS
	name string
}

func (d deniedFile) OpenWrite(name string) (vfs.File, error) {
	if name == d.name {
		return nil, &os.PathError{Op: "open", Path: name, Err: os.ErrPermission}
	}
	return d.FS.OpenWrite(name)
}

func TestInternalLogThatCannotBeLoadedStopsStartup(t *testing.T) {
	fs := vfs.NewCrash("/data")
	b := brokertest.Start(t, withoutReboot(fs))
	client := startTxnClient(dial(t, b.Plain), txnV1, "t")
	client.commitTo("readers", "t", 1)
	states := map[string]*vfs.Crash{"killed without records": fs.AfterKill()}
	client.mustProduce("t", idempotentBatch(client.newProducer(), 0, 0))
	states["killed"] = fs.AfterKill()
	b.Stop()
	states["stopped"] = fs

	for state, fs := range states {
		for _, log := range []string{"metadata", "groups", "transactions"} {
			t.Run(state+"/"+log, func(t *testing.T) {
				fs := fs.AfterKill()
				name := "/data/__kaasd_" + log + "-0/00000000000000000000.log"
				deny := func(c *broker.Config) { c.Storage.FS = deniedFile{fs, name} }
				_, err := brokertest.Try(t, zap.NewNop(), withoutReboot(fs), deny)
				_, badFile := errors.AsType[*broker.BadFile](err)
				if !badFile || !strings.Contains(err.Error(), name+": permission denied") {
					t.Fatalf("got %v, want a bad file with its name and the cause", err)
				}
				repaired := brokertest.Start(t, withoutReboot(fs))
				if got := dial(t, repaired.Plain).committedOffsetOf("readers", "t"); got != 1 {
					t.Errorf("got offset %d after the repair, want 1", got)
				}
			})
		}
	}
}
