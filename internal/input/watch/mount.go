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

// Mount is a file that is itself a mount point, as with "docker run -v FILE:FILE" or a
// subPath in Kubernetes. It shows edits in place, but never a new file that takes the name
// of its source. The zero value stands for any other file.
type Mount struct {
	path string
	name string // of the source, without its directory, which may move with the file in it
}

// ErrReplacedMount is the cause of each error of a Mount.
var ErrReplacedMount = errors.New("is mounted alone, and was replaced or removed outside the container")

func mountAt(path string) Mount {
	source := mountSource(path)
	if source == "" {
		return Mount{}
	}
	return Mount{path: path, name: filepath.Base(source)}
}

// CheckMount logs a warning if the file at path is a mount point. The path may be empty.
func CheckMount(path string, log *zap.Logger) Mount {
	m := mountAt(path)
	if m != (Mount{}) {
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
	return fmt.Errorf("%s %w (restart the container to load the new file, and mount its directory instead)",
		m.path, ErrReplacedMount)
}

// mountSource returns what is mounted at path, or "" if nothing is or the system does not say.
func mountSource(path string) string {
	if path == "" {
		return ""
	}
	path, err := filepath.Abs(path)
	if err != nil {
		return ""
	}
	path, err = filepath.EvalSymlinks(path)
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
