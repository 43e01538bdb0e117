package cleaning

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
)

// addresses returns the pod's own, which change if its node sets up its network again.
func addresses() ([]string, error) {
	all, err := net.InterfaceAddrs()
	var own []string
	for _, address := range all {
		if network, ok := address.(*net.IPNet); ok && network.IP.IsGlobalUnicast() {
			own = append(own, network.IP.String())
		}
	}
	slices.Sort(own)
	return own, err
}

// checkPorts fails if a connection to a server of the earlier claim lingers, usually in TIME_WAIT. For a minute, the
// next claim's server could then fail to bind that port. Removing the socket would take CAP_NET_ADMIN.
func checkPorts(toolPort int) error {
	var firstEphemeral, lastEphemeral int
	text, err := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range")
	if err == nil {
		_, err = fmt.Sscan(string(text), &firstEphemeral, &lastEphemeral)
	}
	if err != nil {
		return err
	}
	for _, file := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		rows, err := readTable(file, 2)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a kernel need not have IPv6
			return err
		}
		for _, row := range rows {
			_, digits, _ := strings.Cut(row[1], ":")
			number, _ := strconv.ParseUint(digits, 16, 16) // zero is refused too
			if port := int(number); port != toolPort && (port < firstEphemeral || port > lastEphemeral) {
				return errors.New("a closed connection still blocks a port on which the earlier claim had a server")
			}
		}
	}
	return nil
}
