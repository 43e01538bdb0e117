package tunnel

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
)

// Listen listens on the same port of each address. localhost means 127.0.0.1, and ::1 if the machine has it. The
// caller closes the listeners, also after an error.
func Listen(addresses []string, port int) (listeners []net.Listener, _ error) {
	if len(addresses) == 0 {
		return nil, errors.New("--address is empty")
	}
	var tried []string
	listen := func(address string) error {
		if slices.Contains(tried, address) {
			return nil
		}
		tried = append(tried, address)
		ip := net.ParseIP(address)
		if ip == nil {
			return fmt.Errorf("--address %q is neither localhost nor an IP address", address)
		}
		network := "tcp6"
		if ip.To4() != nil {
			network = "tcp4"
		}
		listener, err := net.Listen(network, net.JoinHostPort(address, strconv.Itoa(port)))
		if err != nil {
			return err
		}
		listeners = append(listeners, listener)
		port = listener.Addr().(*net.TCPAddr).Port
		return nil
	}
	for _, address := range addresses {
		localhost := address == "localhost"
		if localhost {
			address = "127.0.0.1"
		}
		if err := listen(address); err != nil {
			return listeners, err
		}
		if localhost {
			_ = listen("::1")
		}
	}
	return listeners, nil
}
