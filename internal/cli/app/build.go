package app

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"

	"kaasd/internal/admin"
	"kaasd/internal/version"
)

// Build holds the values set by the linker. Empty fields fall back to version.Current
// and the build information that Go embeds in the binary.
type Build struct{ Version, Revision, Date string }

type buildInfo struct {
	Version   string   `json:"version"`
	Revision  string   `json:"revision"`
	Date      string   `json:"date"`
	GoVersion string   `json:"go_version"`
	Platform  string   `json:"platform"`
	Modules   []module `json:"modules,omitempty"`
}

type module struct {
	Path    string `json:"path"`
	Version string `json:"version"`
}

func (b buildInfo) String() string {
	return fmt.Sprintf("kaasd %s (%s, %s, %s, %s)", b.Version, b.Revision, b.Date, b.GoVersion, b.Platform)
}

func newBuildInfo(linked Build) buildInfo {
	b := buildInfo{
		Version: linked.Version, Revision: linked.Revision, Date: linked.Date,
		GoVersion: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH,
	}
	if info, ok := debug.ReadBuildInfo(); ok {
		b.fill(info)
	}
	b.Version = cmp.Or(b.Version, version.Current)
	b.Revision = cmp.Or(b.Revision, "unknown")
	b.Date = cmp.Or(b.Date, "undated")
	return b
}

func (b *buildInfo) fill(info *debug.BuildInfo) {
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			b.Revision = cmp.Or(b.Revision, s.Value[:min(7, len(s.Value))])
		case "vcs.time":
			b.Date = cmp.Or(b.Date, s.Value[:min(len("2006-01-02"), len(s.Value))])
		}
	}
	for _, m := range info.Deps {
		b.Modules = append(b.Modules, module{m.Path, m.Version})
	}
}

// ForBroker returns what the HTTP endpoint reports.
func (b buildInfo) ForBroker() admin.Build {
	return admin.Build{Version: b.Version, Revision: b.Revision}
}
