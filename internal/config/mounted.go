package config

import (
	"cmp"
	"path/filepath"
	"slices"
)

// readFiles returns the entries of the configuration file. In an image, those of a
// server.properties that is mounted for Kafka's images replace the image's defaults.
func (l *loader) readFiles() []entry {
	named := cmp.Or(l.sources.File, l.sources.Env["KAASD_CONFIG"])
	chosen := l.sources.File != "" || named != "" && named != DefaultFile
	if chosen && l.Compat && named != DefaultFile {
		l.soleFile = named // kafka-server-start.sh FILE
		return l.readOverDefaults(named)
	}
	bitnami := l.bitnamiFile("server.properties")
	if chosen {
		if bitnami != "" && filepath.Clean(named) == bitnami {
			l.soleFile = named
		}
		return l.readFile(named)
	}
	paths := []string{l.sources.root + "/mnt/shared/config/server.properties", bitnami}
	if l.Compat {
		paths = append(paths, l.sources.root+"/opt/kafka/config/server.properties")
	}
	i := slices.IndexFunc(paths, exists)
	if i < 0 {
		return l.readFile(named)
	}
	if l.sources.Env[ImageVariable] != "" {
		if paths[i] == bitnami {
			l.soleFile = bitnami
		}
		return l.readOverDefaults(paths[i])
	}
	// On a host, the file may belong to a Kafka broker.
	l.unreadFile = paths[i]
	return l.readFile(named)
}

// readOverDefaults returns the entries of path, and those of DefaultFile for the other settings.
func (l *loader) readOverDefaults(path string) []entry {
	defaults := l.readFile("")
	entries := l.readFile(path)
	x := l.index()
	replaced := map[string]bool{}
	for _, e := range entries {
		m, ok := x.find(e)
		if !ok || e.text == "" {
			continue
		}
		replaced[m.setting.Key] = true
		if m.setting.Key == dataDirKey && l.holdsData(imageDataDir) && !l.sameDir(e.text, imageDataDir) {
			l.warnf("%s selects %s, so the data in %s is not used", e.label(), e.text, imageDataDir)
		}
	}
	defaults = slices.DeleteFunc(defaults, func(e entry) bool {
		m, ok := x.find(e)
		return ok && replaced[m.setting.Key]
	})
	return append(defaults, entries...)
}

// checkMountedProperties fails if readFiles has skipped a server.properties.
func (l *loader) checkMountedProperties() {
	if path := l.unreadFile; path != "" {
		l.check(fileErrorf("%s: kaasd does not read this file implicitly (set KAASD_CONFIG=%s, or remove the file)", path, path))
	}
}
