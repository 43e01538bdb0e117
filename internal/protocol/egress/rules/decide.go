package rules

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
)

// Target is a host with its port. The port 0 stands for that of the host's Connection.
type Target struct {
	Host string `json:"host,omitempty"`
	Port int    `json:"port"`
}

func (t Target) String() string {
	if t.Port == 0 {
		return t.Host
	}
	return t.Host + ":" + strconv.Itoa(t.Port)
}

// ParseTarget reads HOST or HOST:PORT. It is the only parser for CONNECT, TLS server names, URLs and Host headers, so that all of them mean the same.
func ParseTarget(text string, defaultPort int) (Target, error) {
	host, digits, hasPort := strings.Cut(text, ":")
	out := Target{Host: strings.ToLower(strings.TrimSuffix(host, ".")), Port: defaultPort}
	if hasPort {
		out.Port, _ = strconv.Atoi(digits)
	}
	isASCII := utf8.RuneCountInString(text) == len(text) // the lower case of some other letters is ASCII
	if !isASCII || !patterns.IsHost(out.Host) || hasPort && (out.Port < 1 || strconv.Itoa(out.Port) != digits) {
		return Target{}, HostNotAllowed.Refuse("%.100q is not a host name: a sandbox reaches the hosts of its Connections by name, not by IP address", text)
	}
	return out, nil
}

// Confirm refuses a TLS server name or a Host header that names another target.
func (t Target) Confirm(named string) error {
	if other, err := ParseTarget(named, t.Port); err != nil || other != t {
		return MisdirectedRequest.Refuse("this connection is for %s, and not for %.100q: open one for each host", t, named)
	}
	return nil
}

// Connection gives the Connection that allows a target.
func (s *Set) Connection(t Target) (*Connection, error) {
	for i := range s.Connections {
		if c := &s.Connections[i]; c.covers(t.Host) && (t.Port == 0 || t.Port == c.Port) {
			return c, nil
		}
	}
	return nil, HostNotAllowed.Refuse("no Connection of this sandbox allows %s: ask for one, then use a new sandbox", t)
}

func (c *Connection) covers(host string) bool {
	if c.AllPublicHosts {
		return !patterns.Covers(c.Except, host) && !patterns.IsClusterName(host)
	}
	return patterns.Covers(c.Hosts, host)
}

// PathToSend returns a path, encoded, in the form in which it is checked and sent. Where paths are compared, the segments "." are removed,
// which apt sends for a flat repository.
func (c *Connection) PathToSend(path string) string {
	if !c.comparesPaths() {
		return path
	}
	for strings.Contains(path, "/./") {
		path = strings.ReplaceAll(path, "/./", "/")
	}
	return path
}

func (c *Connection) comparesPaths() bool {
	hasPaths := func(r Request) bool { return len(r.Paths) > 0 }
	return slices.ContainsFunc(c.BoundRequests, hasPaths) || slices.ContainsFunc(c.Requests, hasPaths)
}

// Allows refuses a request that may not be made. path is encoded as it is sent. How a server reads it matters only where paths are compared.
func (c *Connection) Allows(method, path string) error { return c.allows(method, path, false) }

// AllowsWebSocket is Allows for a request that opens a WebSocket.
func (c *Connection) AllowsWebSocket(method, path string) error {
	if err := c.Allows(method, path); err != nil || c.allows(method, path, true) == nil {
		return err
	}
	return RequestNotAllowed.Refuse("Connection %s does not allow a WebSocket at %.200s: "+
		"ask for a rule with webSocket: true in its spec.requests, then use a new sandbox", c.Name, path)
}

func (c *Connection) allows(method, path string, webSocket bool) error {
	if c.Passthrough {
		return MisdirectedRequest.Refuse("Connection %s passes only TLS through: use https", c.Name)
	}
	ambiguous := patterns.CheckPath(path)
	matches := func(r Request) bool {
		return (r.WebSocket || !webSocket) && anyOrEmpty(r.Methods, func(m string) bool { return m == method }) &&
			anyOrEmpty(r.Paths, func(pattern string) bool { return ambiguous == nil && patterns.MatchesPath(pattern, path) })
	}
	switch allowed := patterns.IsMethod(method) && anyOrEmpty(c.BoundRequests, matches) && anyOrEmpty(c.Requests, matches); {
	case !strings.HasPrefix(path, "/"), !allowed && ambiguous != nil && c.comparesPaths():
		return AmbiguousPath.Refuse("the path %v, which servers interpret in different ways: send it in its plain form", ambiguous)
	case !allowed:
		return RequestNotAllowed.Refuse("Connection %s does not allow %.20s %.200s: "+
			"ask for a rule in its spec.requests, then use a new sandbox", c.Name, method, path)
	}
	return nil
}

func anyOrEmpty[T any](list []T, matches func(T) bool) bool {
	return len(list) == 0 || slices.ContainsFunc(list, matches)
}

// CredentialsFor gives what is added to the requests for a host.
func (c *Connection) CredentialsFor(host string) []Injection {
	var out []Injection
	for _, credential := range c.Credentials {
		if patterns.Covers(credential.Hosts, host) {
			out = append(out, credential.Injection)
		}
	}
	return out
}
