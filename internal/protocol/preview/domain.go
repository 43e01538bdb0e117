// Package preview has the rules of previews, which show a port of a hostile sandbox in a browser: their addresses, which requests may use a
// visitor's cookie, and what is removed on the way in and out. It does not verify tokens or find sandboxes.
package preview

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
)

// LinkParameter is the query parameter of a link that has its token.
const LinkParameter = "sandbox_preview"

// Domain is where previews are served. The zero value means that they are not. It is a flag's value.
type Domain struct {
	// Scheme is https or http. Host may have a port.
	Scheme, Host string
}

// Set reads DOMAIN[:PORT], with http:// before it if browsers reach it without TLS.
func (d *Domain) Set(text string) error {
	if !strings.Contains(text, "://") {
		text = "https://" + text
	}
	parsed, err := url.Parse(strings.ToLower(strings.TrimSuffix(text, "/")))
	if err != nil || parsed.String() != parsed.Scheme+"://"+parsed.Host || parsed.Scheme != "https" && parsed.Scheme != "http" ||
		len(validation.IsDNS1123Subdomain(parsed.Hostname())) > 0 || net.ParseIP(parsed.Hostname()) != nil {
		return errors.New("write a domain such as previews.example.net, without a wildcard or a path")
	}
	d.Scheme = parsed.Scheme
	d.Host = strings.TrimSuffix(parsed.Host, map[string]string{"https": ":443", "http": ":80"}[parsed.Scheme]) // as browsers write an origin
	return nil
}

func (d *Domain) String() string {
	if !d.Enabled() {
		return ""
	}
	return d.Scheme + "://" + d.Host
}

// Type names the value in the help of a flag.
func (*Domain) Type() string { return "domain" }

// Enabled reports whether previews are served.
func (d *Domain) Enabled() bool { return d.Host != "" }

// Target is one port of one sandbox.
type Target struct {
	UID  types.UID
	Port int32
}

// Origin returns the scheme and the host of a preview.
func (d *Domain) Origin(t Target) string {
	return fmt.Sprintf("%s://%d-%s.%s", d.Scheme, t.Port, callertoken.SandboxID(t.UID), d.Host)
}

// Link returns the address that opens a preview with this token; empty if previews are not served.
func (d *Domain) Link(t Target, token string) string {
	if !d.Enabled() {
		return ""
	}
	return d.Origin(t) + "/?" + LinkParameter + "=" + token
}

// TargetOf returns the preview that a request's Host names, and false if it names none.
func (d *Domain) TargetOf(host string) (Target, bool) {
	label, rest, _ := strings.Cut(withoutPort(strings.ToLower(host)), ".")
	number, id, _ := strings.Cut(label, "-")
	port, err := strconv.ParseUint(number, 10, 16)
	uid, isID := callertoken.UIDOf(id)
	if !d.Enabled() || rest != withoutPort(d.Host) || err != nil || number[0] == '0' || !isID {
		return Target{}, false
	}
	return Target{UID: uid, Port: int32(port)}, true
}

func withoutPort(host string) string {
	name, _, _ := strings.Cut(host, ":")
	return name
}
