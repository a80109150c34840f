package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/exit"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

func newStorageMarkRestored(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "mark-restored DIR",
		Short: "tell the next broker that a single node's data directory is a restored copy",
		Long: `Tell the next broker that a single node's data directory is a restored copy.
Run it after restoring a volume snapshot or any other copy, before the broker starts.
The broker then aborts open transactions, lowers offsets that lie beyond the end of their
partition, and lets idempotent producers continue. The command changes no record.`,
		Args: oneArg("DIR"),
		RunE: func(_ *cobra.Command, args []string) error {
			dir := args[0]
			if err := markRestored(dir); err != nil {
				return err
			}
			if a.json() {
				return a.printJSON(map[string]any{"dir": dir, "restored": true})
			}
			a.printLine("%s: marked as restored", dir)
			return nil
		},
	}
}

func markRestored(dir string) error {
	inUse, err := segment.InUse(vfs.OS(), dir)
	if err != nil {
		return verifyError(dir, err)
	}
	if inUse {
		return exit.Errorf(exit.Failed, "data directory %s is in use (stop the broker first)", dir)
	}
	before, err := os.Stat(filepath.Join(dir, segment.PropertiesFile))
	if err != nil {
		return err
	}
	err = segment.MarkRestored(vfs.OS(), dir, func(name string) error { return keepAccess(name, before) })
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w (run the command as the broker's user or root)", err)
	}
	return err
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
