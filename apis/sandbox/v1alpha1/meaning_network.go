package v1alpha1

import "fmt"

const (
	// HTTPSPort is the default port of a Connection.
	HTTPSPort = 443
	// HTTPPort is where a sandbox sends its plain HTTP requests for the hosts of a Connection.
	HTTPPort = 80
)

// HasTransparentNetwork reports whether the class's sandboxes resolve names in their tool server, and have no proxy
// variables. A pod with a RuntimeClass gets no sysctls, so it needs full root to listen on port 53.
func (s *SandboxClassSpec) HasTransparentNetwork() bool {
	return s.TransparentNetwork && (s.FullRoot || s.RuntimeClassName == nil)
}

// String returns HOST:PORT.
func (e TCPEndpoint) String() string { return fmt.Sprintf("%s:%d", e.Host, e.Port) }
