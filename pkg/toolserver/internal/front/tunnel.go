package front

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"time"
)

const (
	// tunnelProtocol is what a connection is upgraded to. From then on it carries the bytes of a local port, unchanged.
	tunnelProtocol = "sandbox-tunnel"
	tunnelPattern  = "GET /tunnel/{port}"
	dialTimeout    = 3 * time.Second
)

// tunnel connects the caller to a port on loopback. It refuses the tool server's own, where a preview would be a shell.
func tunnel(w http.ResponseWriter, r *http.Request) error {
	port, err := strconv.ParseUint(r.PathValue("port"), 10, 16)
	if err != nil || port == 0 || r.Header.Get("Upgrade") != tunnelProtocol {
		return invalid("give a port from 1 to 65535, and upgrade the connection to %s", tunnelProtocol)
	}
	if own, known := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr); !known || own.Port == int(port) {
		const message = "this port belongs to the tool server, and cannot be previewed"
		writeJSON(w, http.StatusForbidden, errorBody{Code: http.StatusForbidden, Message: message})
		return nil
	}
	local, err := dialLoopback(r, strconv.FormatUint(port, 10))
	if err != nil {
		return fmt.Errorf("%w: nothing listens on port %d", errPortClosed, port)
	}
	defer func() { _ = local.Close() }()
	caller, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return err
	}
	defer func() { _ = caller.Close() }()
	_, _ = fmt.Fprintf(caller, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n\r\n", tunnelProtocol)
	go func() {
		_, _ = io.Copy(local, buffered.Reader)
		_ = local.Close()
	}()
	_, _ = io.Copy(caller, local)
	return nil
}

// dialLoopback tries both addresses, because a server that listens on "localhost" may have chosen either.
func dialLoopback(r *http.Request, port string) (net.Conn, error) {
	dialer := net.Dialer{Timeout: dialTimeout}
	conn, ofIPv4 := dialer.DialContext(r.Context(), "tcp", net.JoinHostPort("127.0.0.1", port))
	if ofIPv4 == nil {
		return conn, nil
	}
	conn, err := dialer.DialContext(r.Context(), "tcp", net.JoinHostPort("::1", port))
	if err != nil {
		return nil, errors.Join(ofIPv4, err)
	}
	return conn, nil
}
