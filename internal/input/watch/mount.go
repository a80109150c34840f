package watch

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"go.uber.org/zap"
)

// mountTable exists only on Linux. Tests replace it.
var mountTable = "/proc/self/mountinfo"

// deletedSuffix follows the source of a mount once that name is unlinked or renamed over.
const deletedSuffix = "//deleted"

// Mount is the mount point through which a file is read: the file itself, as with "docker run -v FILE:FILE" or a
// subPath in Kubernetes, or the nearest directory above it. It shows edits in place, but never a new file or
// directory that takes the name of its source. The zero value stands for a file in the root file system.
type Mount struct {
	path   string
	name   string // of the source, without its directory, which may move with the source in it
	isFile bool
}

// ErrReplacedMount is the cause of each error of a Mount.
var ErrReplacedMount = errors.New("was replaced or removed outside the container")

// mountOf returns the Mount of a file, which need not exist yet. The path may be empty.
func mountOf(path string) Mount {
	file, err := filepath.Abs(path)
	if path == "" || err != nil {
		return Mount{}
	}
	if target, err := filepath.EvalSymlinks(file); err == nil {
		file = target
	}
	for point := file; point != filepath.Dir(point); point = filepath.Dir(point) {
		if source := mountSource(point); source != "" {
			return Mount{path: point, name: filepath.Base(source), isFile: point == file}
		}
	}
	return Mount{}
}

// CheckMount returns the Mount of a file, and logs a warning if that is the file itself. The path may be empty.
func CheckMount(path string, log *zap.Logger) Mount {
	m := mountOf(path)
	if m.isFile {
		log.Warn("file is mounted alone, so a new copy that replaces it will not be loaded (mount its directory instead)",
			zap.String("file", path))
	}
	return m
}

// Err returns an error if the source has been replaced, deleted or renamed. Editors that keep
// a backup rename it, so its link count would not tell.
func (m Mount) Err() error {
	source := mountSource(m.path)
	if source == "" {
		return nil
	}
	if filepath.Base(source) == m.name && !strings.HasSuffix(source, deletedSuffix) {
		return nil
	}
	if m.isFile {
		return fmt.Errorf("%s is mounted alone, and %w (restart the container to load the new file, and mount its directory instead)",
			m.path, ErrReplacedMount)
	}
	return fmt.Errorf("the mounted directory %s %w (restart the container to load the new one, and next time copy the files into it)",
		m.path, ErrReplacedMount)
}

// mountSource returns what is mounted at an absolute path, or "" if nothing is or the system does not say.
func mountSource(path string) string {
	if path == "" {
		return ""
	}
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return ""
	}
	table, err := os.ReadFile(mountTable)
	if err != nil {
		return ""
	}
	return findMount(string(table), path)
}

var mountEscaper = strings.NewReplacer(" ", `\040`, "\t", `\011`, "\n", `\012`, `\`, `\134`)

// findMount returns the root of the last mount at path in a table of proc_pid_mountinfo(5).
func findMount(table, path string) (root string) {
	const rootField, pointField = 3, 4
	point := mountEscaper.Replace(path)
	for line := range strings.Lines(table) {
		fields := strings.Split(line, " ")
		if len(fields) > pointField && fields[pointField] == point {
			root = fields[rootField]
		}
	}
	return root
}
