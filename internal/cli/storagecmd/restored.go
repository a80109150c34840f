package storagecmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/exit"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

func newStorageMarkRestored(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use:   "mark-restored DIR",
		Short: "tell the next broker that a single node's data directory is a restored copy",
		Long: `Tell the next broker that a single node's data directory is a restored copy.
Run it after restoring a volume snapshot or any other copy, before the broker starts.
The broker then aborts open transactions, lowers offsets that lie beyond the end of their
partition, and lets idempotent producers continue. The command changes no record.

If the directory has logs, but its meta.properties is missing or empty, the command writes a
new one. The cluster ID then changes, unless the broker's cluster.id is set to the old one.

Without the mark, a producer can get OUT_OF_ORDER_SEQUENCE_NUMBER. Java recovers
from that, but librdkafka, aiokafka and KafkaJS need a restart. With it, most
running consumers go back to the end of the restored log. aiokafka can keep its
position and skip new records, so restart consumers after any restore.`,
		Args: app.OneArg("DIR"),
		RunE: func(_ *cobra.Command, args []string) error {
			dir := args[0]
			replaced, err := markRestored(dir)
			if err != nil {
				return err
			}
			if a.WantsJSON() {
				return a.PrintJSON(map[string]any{"dir": dir, "restored": true, "new_properties": replaced})
			}
			a.PrintLine("%s: marked as restored", dir)
			if replaced {
				a.PrintLine("%s is new, and so is the cluster ID (to keep the old one, start the broker with it as cluster.id)", segment.PropertiesFile)
			}
			return nil
		},
	}
}

// markRestored reports whether it has replaced a lost meta.properties.
func markRestored(dir string) (bool, error) {
	brokersFile := filepath.Join(dir, segment.PropertiesFile)
	inUse, err := segment.InUse(vfs.OS(), dir)
	lost, replaces := errors.AsType[*segment.NoPropertiesError](err)
	switch {
	case replaces:
		brokersFile = lost.Segment
	case err != nil:
		return false, verifyError(dir, err)
	case inUse:
		return false, exit.Errorf(exit.Failed, "data directory %s is in use (stop the broker first)", dir)
	}
	before, err := os.Stat(brokersFile)
	if err != nil {
		return false, err
	}
	err = segment.MarkRestored(vfs.OS(), dir, func(name string) error { return keepAccess(name, before) })
	if errors.Is(err, fs.ErrPermission) {
		return false, fmt.Errorf("%w (run the command as the broker's user or root)", err)
	}
	return replaces, err
}

// keepAccess gives a file the owner and mode of like, so that the broker's user can still open it.
func keepAccess(name string, like fs.FileInfo) error {
	now, err := os.Lstat(name)
	if err != nil {
		return err
	}
	if !now.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file", name)
	}
	if now.Mode().Perm() != like.Mode().Perm() {
		_ = os.Chmod(name, like.Mode().Perm()) // some file systems have no modes
	}
	got, want := now.Sys().(*syscall.Stat_t), like.Sys().(*syscall.Stat_t)
	if os.Geteuid() != 0 || (got.Uid == want.Uid && got.Gid == want.Gid) {
		return nil
	}
	return os.Lchown(name, int(want.Uid), int(want.Gid))
}
