package app

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"syscall"

	"kaasd/internal/broker"
	"kaasd/internal/cli/exit"
	"kaasd/internal/config"
	"kaasd/internal/storage/segment"
)

// startHints suggest a fix for each setting that can fail at startup.
var startHints = map[string]string{
	"listeners":      "choose another address with --listeners",
	"http.listen":    "choose another address with --http-listen; an empty value disables HTTP",
	"cluster.listen": "choose another address with --cluster-listen",
	"data.dir":       "choose another directory with --data-dir",
}

// withHint appends the matching hint to err, or to each of its joined errors.
func withHint(cfg *config.Config, err error) error {
	if joined := exit.Split(err); joined != nil {
		var all []error
		for _, e := range joined {
			all = append(all, withHint(cfg, e))
		}
		return errors.Join(all...)
	}
	var bad *broker.BadSetting
	if !errors.As(err, &bad) || startHints[bad.Key] == "" {
		return err
	}
	hint := startHints[bad.Key]
	identity, wrongID := errors.AsType[*segment.IdentityError](err)
	switch {
	case wrongID && cfg.SetBy(identity.Key) != "":
		hint = fmt.Sprintf("remove %s, or change it to %s", cfg.SetBy(identity.Key), identity.Stored)
	case wrongID:
		hint = fmt.Sprintf("set %s to %s", identity.Key, identity.Stored)
	case errors.Is(err, segment.ErrUnreadable):
		hint = "use the release that wrote it, or restore a backup"
	case bad.Key == "data.dir":
		hint = dataDirHint(cfg.DataDir, err)
	}
	return fmt.Errorf("%w (%s)", err, hint)
}

// dataDirHint advises no other directory if this one has data, because the broker would start empty there.
func dataDirHint(dir string, err error) string {
	var hints []string
	switch {
	case errors.Is(err, syscall.EROFS):
		hints = append(hints, "mount its volume for writing; if it was, the kernel's log says why it became read-only")
	case errors.Is(err, fs.ErrPermission):
		hints = append(hints, fmt.Sprintf("it must be writable by user ID %d", os.Geteuid()))
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		hints = append(hints, "free space on its volume, or enlarge it")
	case errors.Is(err, syscall.EIO):
		hints = append(hints, "the kernel's log says why its volume fails")
	}
	if len(hints) == 0 || !config.HoldsData(dir) {
		hints = append(hints, startHints["data.dir"])
	}
	return strings.Join(hints, "; ")
}

// StartError adds a hint and an exit code to a broker error.
func StartError(cfg *config.Config, err error) error {
	if err == nil {
		return nil
	}
	err = withHint(cfg, err)
	if _, ok := errors.AsType[*broker.BadFile](err); ok {
		return exit.Wrap(exit.Input, err)
	}
	if setting, ok := errors.AsType[*broker.BadSetting](err); ok && setting.Key == "tls.key.file" {
		// Only the content of tls.cert.file reveals that this setting is missing.
		return exit.Wrap(exit.Usage, err)
	}
	return exit.Wrap(exit.Failed, err)
}
