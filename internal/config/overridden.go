package config

import (
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"kaasd/internal/auth/certificate"
	"kaasd/internal/server"
)

// Bitnami's image ignores its variables if a server.properties is mounted, and
// kafka-server-start.sh never reads them. Such deployments can hold forgotten variables,
// which kaasd applies. This file reports where they contradict the file.

// overridesVariable lists the variables that kafka-server-start.sh has made of its
// --override arguments.
const overridesVariable = "KAASD_OVERRIDES"

// retentionKeys set the retention time. The first that has a value applies.
var retentionKeys = []struct {
	key  string
	unit time.Duration
}{{"log.retention.ms", time.Millisecond}, {"log.retention.minutes", time.Minute}, {"log.retention.hours", time.Hour}}

// checkOverriddenFile warns about each Kafka variable that replaces a value in soleFile.
// It fails if they take protection from a new broker. One with data ran with them before,
// and must survive an upgrade.
func (l *loader) checkOverriddenFile(entries []entry) error {
	if l.soleFile == "" {
		return nil
	}
	file := l.withoutLeftovers(entries)
	conflicts := l.conflictsWith(file)
	l.warnings = append(l.warnings, conflicts...)
	l.warnAboutReplacedDefaults(file)
	// The directory of a cluster's broker is a cache, and does not show whether the cluster is new.
	existing := l.clustered() || l.holdsData(l.DataDir)
	var errs []error
	for _, loss := range slices.Concat(l.accessLosses(file), l.retentionLosses(file)) {
		text := fmt.Sprintf("%s: Kafka would ignore the variables beside this file, but here they %s "+
			"(remove them, or change the file)", l.soleFile, loss)
		if existing {
			l.warnf("%s", text)
		} else {
			errs = append(errs, &Error{Err: errors.New(text)})
		}
	}
	if len(errs) == 0 {
		return nil
	}
	for _, conflict := range conflicts {
		errs = append(errs, &Error{Err: errors.New(conflict)})
	}
	return errors.Join(errs...)
}

// withoutLeftovers returns the listeners and values that would apply without Kafka's
// variables. It need not be a valid configuration.
func (l *loader) withoutLeftovers(entries []entry) *loader {
	file := newLoader(l.sources)
	rest := file.assign(slices.DeleteFunc(slices.Clone(entries), l.isLeftover))
	file.addImageDefaults()
	if file.resolveListeners() != nil {
		// The file may leave the protocols of its listeners to a variable.
		const protocols = "listener.security.protocol.map"
		file.values[protocols] = l.values[protocols]
		delete(file.values, "advertised.listeners")
		_ = file.resolveListeners() // those that it cannot resolve are not compared
	}
	for _, listener := range file.Listeners {
		file.table = append(file.table, perListenerSettings(listener.Name)...)
	}
	file.assign(rest)
	file.apply()
	return file
}

func (l *loader) isLeftover(e entry) bool {
	return e.source == fromKafkaVariable && !slices.Contains(strings.Fields(l.sources.Env[overridesVariable]), e.name)
}

func (l *loader) isInSoleFile(e entry) bool {
	return e.source == fromFile && !e.yaml && strings.HasPrefix(e.location, l.soleFile+":")
}

// conflictsWith names both values wherever a variable has replaced one in the file.
func (l *loader) conflictsWith(file *loader) (conflicts []string) {
	add := func(s Setting, inFile, applied entry) {
		if l.isInSoleFile(inFile) && l.isLeftover(applied) {
			conflicts = append(conflicts, fmt.Sprintf("%s=%s is overridden by %s=%s",
				inFile.label(), s.redact(inFile.text), applied.name, s.redact(applied.text)))
		}
	}
	for _, s := range l.table {
		if inFile, applied := file.values[s.Key], l.values[s.Key]; inFile.text != applied.text {
			add(s, inFile, applied)
		}
	}
	// A retention time in another unit has another key.
	inFile, applied := file.retentionEntry(), l.retentionEntry()
	if inFile.property() != applied.property() && file.retentionMillis() != l.retentionMillis() {
		add(Setting{}, inFile, applied)
	}
	return conflicts
}

// warnAboutReplacedDefaults names the variables that decide on deletion or access where the
// file relies on a default. They may be meant to complete the file, so they stop no broker.
func (l *loader) warnAboutReplacedDefaults(file *loader) {
	warn := func(inFile, applied entry) {
		if l.isLeftover(applied) && applied.text != "" && !l.isInSoleFile(inFile) {
			l.warnf("%s: Kafka would ignore %s=%s beside this file, but here it applies (remove it, or set it in the file)",
				l.soleFile, applied.name, applied.text)
		}
	}
	warn(file.retentionEntry(), l.retentionEntry())
	for _, key := range []string{"log.retention.bytes", "log.cleanup.policy", "allow.everyone.if.no.acl.found", "super.users"} {
		warn(file.values[key], l.values[key])
	}
}

// accessLosses describes the authentication, TLS and authorizer that only file has.
func (l *loader) accessLosses(file *loader) (losses []string) {
	for _, listener := range l.Listeners {
		counterparts := slices.DeleteFunc(slices.Clone(file.Listeners), func(other server.Listener) bool {
			return other.Name != listener.Name && portOf(other) != portOf(listener)
		})
		// A further listener is a loss only if the file has no other way in.
		had := func(protection func(server.Listener) bool) bool {
			if len(counterparts) > 0 {
				return slices.ContainsFunc(counterparts, protection)
			}
			lacks := func(other server.Listener) bool { return !protection(other) }
			return len(file.Listeners) > 0 && !file.anyListener(lacks)
		}
		if had(file.authenticates) && !l.authenticates(listener) {
			losses = append(losses, "remove authentication from listener "+listener.Name)
		}
		if had(usesTLS) && !usesTLS(listener) {
			losses = append(losses, "remove TLS from listener "+listener.Name)
		}
	}
	if file.Access.Enabled && !l.Access.Enabled {
		losses = append(losses, "remove the authorizer")
	}
	return losses
}

func portOf(l server.Listener) string {
	_, port, _ := net.SplitHostPort(l.Address)
	return port
}

func (c *Broker) authenticates(l server.Listener) bool {
	return usesSASL(l) || usesTLS(l) && c.TLS.ClientAuthOf(l) == certificate.Required
}

// retentionLosses describes how records are deleted sooner than file says.
func (l *loader) retentionLosses(file *loader) (losses []string) {
	if l.isInSoleFile(file.retentionEntry()) && l.retentionMillis() < file.retentionMillis() {
		losses = append(losses, "shorten the retention time")
	}
	const size, policy = "log.retention.bytes", "log.cleanup.policy"
	if l.isInSoleFile(file.values[size]) && parseLimit(l.values[size].text) < parseLimit(file.values[size].text) {
		losses = append(losses, "lower the retention size")
	}
	deletes := func(c *loader) bool { return strings.Contains(c.values[policy].text, "delete") }
	if l.isInSoleFile(file.values[policy]) && deletes(l) && !deletes(file) {
		losses = append(losses, "let retention delete records that the cleanup policy keeps")
	}
	return losses
}

// retentionEntry returns the entry that sets the retention time, if any.
func (c *Config) retentionEntry() entry {
	e, _ := c.retention()
	return e
}

func (c *Config) retentionMillis() float64 {
	e, unit := c.retention()
	return parseLimit(e.text) * float64(unit.Milliseconds())
}

func (c *Config) retention() (e entry, unit time.Duration) {
	for _, k := range retentionKeys {
		if e := c.values[k.key]; e.text != "" {
			return e, k.unit
		}
	}
	return entry{}, time.Hour
}

// parseLimit takes a negative or missing number for no limit.
func parseLimit(text string) float64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 {
		return math.Inf(1)
	}
	return float64(n)
}
