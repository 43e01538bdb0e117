// Package callers keeps the processes of a sandbox with full root from calling its tool server, through which any of
// them could become root. A NetworkPolicy applies neither within a pod nor to its node.
package callers

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
)

// ovnHairpin is where OVN-Kubernetes has a pod's IPv6 connection to its own Service come from. For IPv4, it and Cilium
// use link-local addresses.
var ovnHairpin = netip.MustParsePrefix("fd69::/112")

// Local is the addresses from which a process of the pod can call it. Without CAP_NET_ADMIN, no process can add one.
type Local struct {
	// pod has the addresses of its interfaces.
	pod []netip.Addr
	// node has those to which a connection is translated if it comes back through the pod's Service.
	node []netip.Addr
}

// FindLocal reads the pod's interfaces and routes. nodeAddresses is a list with commas.
func FindLocal(nodeAddresses string) (*Local, error) {
	ofInterfaces, err := net.InterfaceAddrs()
	if err != nil {
		return nil, err
	}
	local := &Local{}
	for _, address := range ofInterfaces {
		if prefix, err := netip.ParsePrefix(address.String()); err == nil {
			local.pod = append(local.pod, plain(prefix.Addr()))
		}
	}
	if local.node, err = readGateways(os.DirFS("/proc/net")); err != nil {
		return nil, err
	}
	for _, text := range strings.FieldsFunc(nodeAddresses, func(r rune) bool { return r == ',' || r == ' ' }) {
		address, err := netip.ParseAddr(text)
		if err != nil {
			return nil, fmt.Errorf("reading the node's addresses: %w: give IP addresses with commas", err)
		}
		local.node = append(local.node, plain(address))
	}
	return local, nil
}

// readGateways returns the next hops of the routes. See proc_net(5).
func readGateways(procNet fs.FS) ([]netip.Addr, error) {
	var gateways []netip.Addr
	for file, column := range map[string]int{"route": 2, "ipv6_route": 4} {
		table, err := fs.ReadFile(procNet, file)
		if err != nil && (file == "route" || !errors.Is(err, fs.ErrNotExist)) { // a kernel need not have IPv6
			return nil, err
		}
		for line := range strings.Lines(string(table)) {
			fields := strings.Fields(line)
			if len(fields) <= column {
				continue
			}
			if gateway, valid := parseGateway(fields[column]); valid && !gateway.IsUnspecified() {
				gateways = append(gateways, gateway)
			}
		}
	}
	return gateways, nil
}

// parseGateway takes an IPv4 address as a number in the machine's byte order, and an IPv6 address as its bytes.
func parseGateway(text string) (_ netip.Addr, valid bool) {
	if number, err := strconv.ParseUint(text, 16, 32); err == nil && len(text) == 2*net.IPv4len {
		return netip.AddrFromSlice(binary.NativeEndian.AppendUint32(nil, uint32(number)))
	}
	octets, _ := hex.DecodeString(text) // a heading has the wrong length
	return netip.AddrFromSlice(octets)
}

// plain returns the form in which addresses are compared.
func plain(address netip.Addr) netip.Addr { return address.Unmap().WithZone("") }

// Refuse answers 403 to every request from the pod. The node may only ask for /healthz, as the kubelet does.
func (l *Local) Refuse(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if l.admits(r) {
			next.ServeHTTP(w, r)
			return
		}
		message := fmt.Sprintf("a sandbox with full root refuses calls from its own pod and from its node, and this "+
			"one came from %s: call through the gateway or from another pod", r.RemoteAddr)
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Connection", "close")
		w.WriteHeader(http.StatusForbidden)
		_ = json.NewEncoder(w).Encode(map[string]any{"code": http.StatusForbidden, "message": message})
	})
}

func (l *Local) admits(r *http.Request) bool {
	remote, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return false
	}
	caller := plain(remote.Addr())
	// The called address covers one that an interface has got after the start, as by IPv6's autoconfiguration.
	called, known := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	switch {
	case !known, caller.IsLoopback(), caller == plain(called.AddrPort().Addr()), slices.Contains(l.pod, caller):
		return false
	case caller.IsLinkLocalUnicast(), ovnHairpin.Contains(caller), slices.Contains(l.node, caller):
		return r.Method == http.MethodGet && r.URL.Path == "/healthz"
	}
	return true
}
