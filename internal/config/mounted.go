package config

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// readFiles returns the entries of the configuration file. In an image, that can be a
// server.properties that is mounted for Kafka's images.
func (l *loader) readFiles() []entry {
	named := cmp.Or(l.sources.File, l.sources.Env["KAASD_CONFIG"])
	bitnami := l.bitnamiFile("server.properties")
	if named != "" {
		if l.Compat && named != DefaultFile || bitnami != "" && filepath.Clean(named) == bitnami {
			l.soleFile = named // as for kafka-server-start.sh FILE
		}
		if l.Compat && filepath.Ext(named) == ".properties" {
			l.rejectSecondFile(named)
		}
		return l.readFile(named)
	}
	paths := []string{l.sources.root + "/mnt/shared/config/server.properties", bitnami}
	if l.Compat {
		paths = append(paths, l.sources.root+"/opt/kafka/config/server.properties")
	}
	i := slices.IndexFunc(paths, exists)
	if i < 0 {
		return l.readFile("")
	}
	if !l.inImage() {
		// On a host, the file may belong to a Kafka broker.
		l.unreadFile = paths[i]
		return l.readFile("")
	}
	if paths[i] == bitnami {
		l.soleFile = bitnami
	}
	l.rejectSecondFile(paths[i])
	return l.readFile(paths[i])
}

// rejectSecondFile fails if an image has DefaultFile beside Kafka's file. Either could hold security settings.
func (l *loader) rejectSecondFile(properties string) {
	if exists(l.sources.root + DefaultFile) {
		l.check(fileErrorf("%s and %s both exist, but only one file is read (move all settings into one, and remove the other)",
			properties, DefaultFile))
	}
}

// findUnreadInit sets Config.Unread, unless a file is named.
func (l *loader) findUnreadInit() {
	if l.sources.File != "" || l.sources.Env["KAASD_CONFIG"] != "" {
		return
	}
	paths := []string{"./kaasd.yaml"}
	if l.inImage() { // its volumes for init, whatever the working directory
		paths = append(paths, systemDataDir+"/kaasd.yaml", "/srv/kaasd/kaasd.yaml")
	}
	read, _ := os.Stat(l.File)
	for _, path := range paths {
		if found, err := os.Stat(l.rooted(path)); err == nil && !found.IsDir() && !os.SameFile(found, read) {
			l.Unread = fmt.Errorf("%s was not read (to use it, pass --config %[1]s or set KAASD_CONFIG; "+
				"to do without it, use another directory or volume)", path)
			return
		}
	}
}

func (l *loader) inImage() bool { return l.sources.Env[ImageVariable] != "" }

// addImageDefaults listens on all interfaces, because a published port does not reach a container's loopback.
// resolveDataDir adds the data directory.
func (l *loader) addImageDefaults() {
	if !l.inImage() {
		return
	}
	defaults := map[string]string{"listeners": imageListeners, "http.listen": ":9404"}
	if l.Compat {
		defaults["quota.model"] = KafkaModel
	}
	for key, text := range defaults {
		if _, set := l.values[key]; !set {
			l.values[key] = entry{source: fromInstallation, name: key, text: text}
		}
	}
}

// checkMountedProperties fails if readFiles has skipped a server.properties.
func (l *loader) checkMountedProperties() {
	if path := l.unreadFile; path != "" {
		l.check(fileErrorf("%s: kaasd does not read this file implicitly (set KAASD_CONFIG=%s, or remove the file)", path, path))
	}
}
