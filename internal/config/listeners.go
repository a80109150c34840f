package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"kaasd/internal/server"
)

const (
	defaultListeners = "PLAINTEXT://localhost:9092"
	imageListeners   = "PLAINTEXT://:9092"
)

// ProtocolNames lists Kafka's security protocols.
var ProtocolNames = []string{"PLAINTEXT", "SASL_PLAINTEXT", "SASL_SSL", "SSL"}

// resolveListeners combines listeners, advertised.listeners,
// listener.security.protocol.map and controller.listener.names.
func (l *loader) resolveListeners() error {
	l.Listeners = nil
	l.resolveControllers()
	boundEntry, advertisedEntry := l.values["listeners"], l.values["advertised.listeners"]
	boundEntry.text = cmp.Or(boundEntry.text, defaultListeners)
	bound, boundErr := parseEndpoints(boundEntry)
	advertised, advertisedErr := parseEndpoints(advertisedEntry)
	protocols, mapErr := parseProtocolMap(l.values["listener.security.protocol.map"])
	if err := errors.Join(boundErr, advertisedErr, mapErr); err != nil {
		return err
	}
	advertised = slices.DeleteFunc(advertised, l.isController)
	if boundEntry.source <= fromFile && advertisedEntry.source == fromKafkaVariable {
		if derived := deriveListeners(slices.DeleteFunc(slices.Clone(bound), l.isController), advertised, protocols); derived != nil {
			bound, boundEntry = derived, advertisedEntry
			boundEntry.text = formatEndpoints(derived)
			l.values["listeners"] = boundEntry
		}
	}
	var errs []error
	for _, e := range bound {
		switch protocol, ok := protocols[e.name]; {
		case l.isController(e):
			l.DroppedListeners = append(l.DroppedListeners, e.String())
		case !ok:
			errs = append(errs, boundEntry.errorf("listener %s has no security protocol (%s)", e.name, protocolHint(e.name)))
		default:
			l.Listeners = append(l.Listeners, e.listener(protocol))
		}
	}
	if errs != nil {
		return errors.Join(errs...)
	}
	for _, e := range advertised {
		if err := advertise(l.Listeners, e); err != nil {
			return advertisedEntry.errorf("%s: %w", e, err)
		}
	}
	return nil
}

// resolveControllers rejects malformed names. Such a name would match no listener
// and leave the controller's port open to clients.
func (l *loader) resolveControllers() {
	e := l.values["controller.listener.names"]
	l.ControllerListeners = SplitList(strings.ToUpper(e.text), ",")
	l.controllers = append(slices.Clone(l.ControllerListeners), "CONTROLLER")
	if slices.ContainsFunc(l.controllers, func(name string) bool { return strings.ContainsAny(name, " \t\"'#:;[") }) {
		l.check(e.errorf("%q is not a comma-separated list of listener names", e.text))
	}
}

// listenerNames returns the names of all listeners, including controller listeners.
func (l *loader) listenerNames() []string {
	names := slices.Clone(l.controllers)
	for _, listener := range l.Listeners {
		names = append(names, listener.Name)
	}
	return names
}

func (l *loader) isController(e endpoint) bool { return slices.Contains(l.controllers, e.name) }

// deriveListeners returns the advertised endpoints on the bound host, as the
// Apache and Confluent images do without KAFKA_LISTENERS. It returns nil if every
// advertised listener is bound already, or if it would replace a secured listener.
func deriveListeners(bound, advertised []endpoint, protocols map[string]server.Protocol) []endpoint {
	unbound := func(a endpoint) bool {
		return !slices.ContainsFunc(bound, func(b endpoint) bool { return a.name == b.name })
	}
	secured := func(b endpoint) bool { return b.name != "PLAINTEXT" && protocols[b.name] != server.Plaintext }
	if len(bound) == 0 || !slices.ContainsFunc(advertised, unbound) || slices.ContainsFunc(bound, secured) {
		return nil
	}
	derived := slices.Clone(advertised)
	for i := range derived {
		derived[i].host = bound[0].host
	}
	return derived
}

// bindAdvertisedPorts makes the default listener also bind the port in
// KAFKA_ADVERTISED_LISTENERS, as the Apache and Confluent images do. It keeps its own port,
// to which a deployment may forward the advertised one.
func (l *loader) bindAdvertisedPorts() {
	bound := l.values["listeners"]
	isImageDefault := bound.source <= fromFile && bound.text == imageListeners
	isDefault := bound.source == fromDefault || isImageDefault
	if !isDefault || l.values["advertised.listeners"].source != fromKafkaVariable {
		return
	}
	for i, s := range l.Listeners {
		host, port, _ := net.SplitHostPort(s.Address)
		if advertised := strconv.Itoa(s.Port); s.Port != 0 && advertised != port {
			l.Listeners[i].ExtraAddress = net.JoinHostPort(host, advertised)
		}
	}
}

// endpoint is one NAME://host:port.
type endpoint struct {
	name string
	host string
	port int
}

func (e endpoint) address() string { return net.JoinHostPort(e.host, strconv.Itoa(e.port)) }

// String returns NAME://host:port.
func (e endpoint) String() string { return e.name + "://" + e.address() }

func (e endpoint) listener(protocol server.Protocol) server.Listener {
	l := server.Listener{Name: e.name, Protocol: protocol, Address: e.address(), Host: e.host}
	if IsWildcard(e.host) {
		l.Host, l.PerConnection = "localhost", true
	}
	return l
}

func formatEndpoints(endpoints []endpoint) string {
	var items []string
	for _, e := range endpoints {
		items = append(items, e.String())
	}
	return strings.Join(items, ",")
}

func parseEndpoints(e entry) ([]endpoint, error) {
	var all []endpoint
	for _, item := range SplitList(e.text, ",") {
		name, address, ok := strings.Cut(item, "://")
		host, port, err := net.SplitHostPort(address)
		if !ok || name == "" || err != nil {
			return nil, e.errorf("%q is not NAME://host:port", item)
		}
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil {
			return nil, e.errorf("%q: %q is not a port", item, port)
		}
		all = append(all, endpoint{strings.ToUpper(name), host, int(n)})
	}
	return all, nil
}

// parseProtocolMap parses NAME:PROTOCOL pairs. By default, the name of a protocol
// maps to that protocol.
func parseProtocolMap(e entry) (map[string]server.Protocol, error) {
	protocols := map[string]server.Protocol{}
	for _, name := range ProtocolNames {
		protocols[name] = server.Protocol(name)
	}
	for _, item := range SplitList(e.text, ",") {
		name, protocol, _ := strings.Cut(strings.ToUpper(item), ":")
		protocol = strings.TrimSpace(protocol)
		if !slices.Contains(ProtocolNames, protocol) {
			return nil, e.errorf("%q is not NAME:PROTOCOL (%s)", item, strings.Join(ProtocolNames, ", "))
		}
		protocols[strings.TrimSpace(name)] = server.Protocol(protocol)
	}
	return protocols, nil
}

// protocolHint suggests a map entry. Operators copy it, so it never suggests
// plaintext for a name that implies TLS.
func protocolHint(name string) string {
	if strings.Contains(name, "TLS") || strings.Contains(name, "SSL") {
		return fmt.Sprintf("add %s:SSL or %s:SASL_SSL to listener.security.protocol.map", name, name)
	}
	return fmt.Sprintf("add %s:PROTOCOL to listener.security.protocol.map, with one of %s", name, strings.Join(ProtocolNames, ", "))
}

// IsWildcard reports whether host stands for all interfaces.
func IsWildcard(host string) bool { return host == "" || host == "0.0.0.0" || host == "::" }

// advertise sets the advertised address of the listener that e names. An empty
// host means the bound host or, if that is a wildcard, the machine's hostname.
func advertise(listeners []server.Listener, e endpoint) (err error) {
	i := slices.IndexFunc(listeners, func(l server.Listener) bool { return l.Name == e.name })
	if i < 0 {
		return errors.New("listeners has no entry with this name")
	}
	l := &listeners[i]
	l.Port, l.PerConnection = e.port, false
	switch boundHost, _, _ := net.SplitHostPort(l.Address); {
	case !IsWildcard(e.host):
		l.Host, l.Pinned = e.host, true
	case e.host != "":
		return errors.New("cannot advertise a wildcard address (use a hostname or IP address that clients can reach)")
	case IsWildcard(boundHost):
		l.Host, err = os.Hostname()
	}
	return err
}

func usesTLS(l server.Listener) bool  { return l.Protocol.TLS() }
func usesSASL(l server.Listener) bool { return l.Protocol.SASL() }

// usesOnlyTLS reports whether a client certificate would determine the principal.
func usesOnlyTLS(l server.Listener) bool { return l.Protocol == server.SSL }

func (c *Broker) anyListener(f func(server.Listener) bool) bool {
	return slices.ContainsFunc(c.Listeners, f)
}
