package config

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// secretFileSettings name files that always hold secrets.
var secretFileSettings = []string{"credentials.file", "tls.key.file", "cluster.etcd.key.file", "cluster.etcd.password.file", "cluster.s3.credentials.file"}

// fileModeWarnings reports secrets in files that every user of the machine may read. The
// packages install the configuration file that way.
func (c *Config) fileModeWarnings() (all []string) {
	const advice = "run chmod o-r on it, and make the broker's user or group its owner"
	var inline []string
	for _, s := range c.table {
		e := c.value(s)
		switch {
		case e.text == "", strings.Contains(s.Key, ".certificate"): // Kafka hides certificates, but they are public
		case s.Secret && e.source == fromFile && strings.HasPrefix(e.location, c.File+":"):
			inline = append(inline, e.name)
		case slices.Contains(secretFileSettings, s.Key) && isWorldReadable(e.text):
			all = append(all, fmt.Sprintf("%s: every user can read %s (%s)", s.Key, e.text, advice))
		}
	}
	if len(inline) > 0 && isWorldReadable(c.File) {
		all = append(all, fmt.Sprintf("every user can read %s, which holds the secret %s (%s)", c.File, strings.Join(inline, ", "), advice))
	}
	return all
}

func isWorldReadable(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && info.Mode()&0o004 != 0
}
