package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/validate/content"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/callertoken"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

// Route says which sandbox a client calls, and where its MCP server listens. All but Namespace, Runtime and Session may be empty.
type Route struct {
	Namespace, Runtime, Session, Sandbox, Instance string
	Port, Path, Transport                          string
	MustExist                                      bool
	// Instructions gets the sandbox when a client connects, so that the answer has the instructions of its server.
	Instructions bool
	// What a new sandbox mounts, the session that it replaces, and the token of the user for whom it does.
	MountRole, MountID, ReplacesSession, Delegation string

	// grant is set for a request with a sandbox's token.
	grant callertoken.Grant
}

const (
	sessionHeader = "Omnia-Session"
	transportSSE  = "sse"
)

var parameters = []string{"instance", "port", "path", "transport", "mustExist", "instructions", "mountRole", "mountId", "replacesSession"}

// serveRoot answers the health checks of load balancers, which by default want 200 at / of the port that they use.
func serveRoot(w http.ResponseWriter, _ *http.Request) {
	fmt.Fprintln(w, "This is the gateway of Omnia Sandboxes. Its MCP URLs are /mcp/NAMESPACE/RUNTIME/SESSION/SANDBOX.")
}

// routeOf reads a request's URL and headers.
func routeOf(r *http.Request) (Route, error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return Route{}, fmt.Errorf("reading the query: %w: escape its values", err)
	}
	for name := range query {
		if !slices.Contains(parameters, name) {
			return Route{}, fmt.Errorf("the parameter %q is not known: give only %s", name, strings.Join(parameters, ", "))
		}
	}
	route := Route{
		Namespace: r.PathValue("namespace"), Runtime: r.PathValue("runtime"), Session: r.PathValue("session"), Sandbox: r.PathValue("sandbox"),
		Instance: query.Get("instance"), Port: query.Get("port"), Path: query.Get("path"), Transport: query.Get("transport"),
		MountRole:       cmp.Or(r.Header.Get("Omnia-Mount-Role"), query.Get("mountRole")),
		MountID:         cmp.Or(r.Header.Get("Omnia-Mount-Id"), query.Get("mountId")),
		ReplacesSession: cmp.Or(r.Header.Get("Omnia-Replaces-Session"), query.Get("replacesSession")),
		Delegation:      r.Header.Get(v1alpha1.DelegationHeader),
	}
	for name, value := range map[string]*bool{"mustExist": &route.MustExist, "instructions": &route.Instructions} {
		if *value, err = strconv.ParseBool(query.Get(name)); err != nil && query.Has(name) {
			return Route{}, fmt.Errorf("write %[1]s as %[1]s=true or %[1]s=false", name)
		}
	}
	if route.Session == "-" {
		if route.Session = r.Header.Get(sessionHeader); route.Session == "" {
			return Route{}, errors.New("the URL has - as its session: send the session in the header " + sessionHeader)
		}
	}
	return route, route.Validate()
}

// Validate refuses what no API server need be asked about.
func (r Route) Validate() error {
	switch {
	case len(content.IsDNS1123Label(r.Namespace)) > 0:
		return fmt.Errorf("%q is not a valid namespace name: give the AgentRuntime's namespace", r.Namespace)
	case r.Session == "" || len(content.IsLabelValue(r.Session)) > 0:
		return fmt.Errorf("the session %q is not a valid label value: "+
			"give at most 63 letters, digits, '-', '_' and '.', with a letter or digit at both ends, such as a UUID", r.Session)
	case r.Transport != "" && r.Transport != transportSSE:
		return fmt.Errorf("the transport %q is not known: give sse, or leave it out for streamable HTTP", r.Transport)
	case !strings.HasPrefix(r.path(), "/") || len(r.Path) > 256:
		return errors.New("the path must begin with / and have at most 256 bytes, as /mcp does")
	case r.MountID != "" && r.MountRole == "":
		return errors.New("the mount has an id and no role: give mountRole, or the header Omnia-Mount-Role")
	}
	return nil
}

func (r Route) handle() string {
	return cmp.Or(r.Sandbox, v1alpha1.OnlySandbox) + "/" + cmp.Or(r.Instance, "default")
}

func (r Route) acquireSpec() v1alpha1.SandboxAcquireSpec {
	spec := v1alpha1.SandboxAcquireSpec{AgentRuntime: r.Runtime, SessionID: r.Session, Handle: r.handle(), MustExist: r.MustExist, ResumeSession: true}
	if r.grant.UID != "" {
		r.grant.Confine(&spec)
	}
	return spec
}

func routeOfGrant(grant callertoken.Grant) Route {
	return Route{Namespace: grant.Namespace, Runtime: grant.Runtime, Session: grant.Session, Sandbox: grant.Sandbox(), Instance: grant.Instance(), grant: grant}
}

func (r Route) sameSession(other Route) bool {
	return r.Namespace == other.Namespace && r.Runtime == other.Runtime && r.Session == other.Session
}

func (r Route) path() string {
	if r.Transport == transportSSE {
		return cmp.Or(r.Path, "/sse")
	}
	return cmp.Or(r.Path, "/mcp")
}

// port is the one that was named, else the sandbox's only one, else mcp.
func (r Route) port(addresses map[string]string) (string, error) {
	names := slices.Sorted(maps.Keys(addresses))
	if r.Port == "" && len(names) == 1 {
		return names[0], nil
	}
	if name := cmp.Or(r.Port, "mcp"); slices.Contains(names, name) {
		return name, nil
	}
	return "", refuse(v1alpha1.StatusReasonUnknownPort, "the sandbox has the ports %s: "+
		"set the port parameter to the one that serves MCP", strings.Join(names, ", "))
}

// declare is nil if the route declares nothing, and names no user. A perUser Connection needs one without a mount.
func (r Route) declare() sandboxclient.Declare {
	if r.MountRole == "" && r.ReplacesSession == "" && r.Delegation == "" {
		return nil
	}
	declaration := v1alpha1.Declaration{ReplacesSession: r.ReplacesSession}
	if r.MountRole != "" {
		declaration.Mounts = []v1alpha1.DeclaredMount{{Role: r.MountRole, ID: r.MountID}}
	}
	return func(context.Context) (v1alpha1.Declaration, string, error) { return declaration, r.Delegation, nil }
}

func (r Route) declares(mount *v1alpha1.SandboxMount) bool {
	return mount != nil && mount.Role == r.MountRole && mount.ID == r.MountID
}
