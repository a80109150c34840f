package config

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/prometheus/procfs"

	"kaasd/internal/server"
)

// resolveAdvertised sets up the advertised addresses that are unknown until the broker runs.
func (l *loader) resolveAdvertised() {
	if path := l.values["advertised.listeners.file"].text; path != "" {
		l.AdvertisedFile = &AdvertisedFile{Path: path, Parse: l.parseAdvertisedFile}
	}
	l.ContainerHost = l.sources.containerHost()
}

// parseAdvertisedFile reads the syntax of advertised.listeners. Line breaks also separate
// entries. A syntax error is not quoted, because the wrong file may hold secrets.
func (l *loader) parseAdvertisedFile(text string) ([]server.Listener, error) {
	endpoints, err := parseEndpoints(entry{text: strings.ReplaceAll(text, "\n", ",")})
	if err != nil || len(endpoints) == 0 {
		return nil, errors.New("expected NAME://host:port entries, separated by commas or line breaks")
	}
	listeners := slices.Clone(l.Listeners)
	for _, e := range slices.DeleteFunc(endpoints, l.isController) {
		if err := advertise(listeners, e); err != nil {
			return nil, fmt.Errorf("%s: %w", e, err)
		}
	}
	return listeners, nil
}

// The source addresses of published ports in the virtual machines of desktop engines. Neither
// is the container's gateway.
var (
	dockerDesktopHost = netip.MustParseAddr("192.168.65.1")
	podmanMachineHost = netip.MustParseAddr("192.168.127.1")
)

// containerHost returns the addresses from which a container's host connects. It returns
// nil outside a container, and in Kubernetes, where other nodes also use the gateway.
func (s Sources) containerHost() []netip.Addr {
	// Podman omits its file if /run is a mount, as it is in a read-only container.
	inContainer := exists(s.root+"/.dockerenv") || exists(s.root+"/run/.containerenv") || s.Env["container"] == "podman"
	if !inContainer || s.Env["KUBERNETES_SERVICE_HOST"] != "" {
		return nil
	}
	addrs := []netip.Addr{dockerDesktopHost, podmanMachineHost}
	proc, err := procfs.NewFS(s.root + "/proc")
	if err != nil {
		return addrs
	}
	routes, _ := proc.NetRoute() // without routes there is no gateway
	for _, r := range routes {
		if r.Mask == 0 && r.Gateway != 0 {
			addrs = append(addrs, netip.AddrFrom4([4]byte(binary.NativeEndian.AppendUint32(nil, r.Gateway))))
		}
	}
	return addrs
}
