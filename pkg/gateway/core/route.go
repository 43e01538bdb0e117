package core

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/api/validate/content"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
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

// TransportSSE is the Transport of a server that speaks the older transport of MCP.
const TransportSSE = "sse"

// Validate refuses what no API server need be asked about.
func (r Route) Validate() error {
	if err := CheckNamespace(r.Namespace); err != nil {
		return err
	}
	switch {
	case r.Session == "" || len(content.IsLabelValue(r.Session)) > 0:
		return fmt.Errorf("the session %q is not a valid label value: "+
			"give at most 63 letters, digits, '-', '_' and '.', with a letter or digit at both ends, such as a UUID", r.Session)
	case r.Transport != "" && r.Transport != TransportSSE:
		return fmt.Errorf("the transport %q is not known: give sse, or leave it out for streamable HTTP", r.Transport)
	case r.Path != "" && r.Path[0] != '/' || len(r.Path) > 256:
		return errors.New("the path must begin with / and have at most 256 bytes, as /mcp does")
	case r.MountID != "" && r.MountRole == "":
		return errors.New("the mount has an id and no role: give mountRole, or the header Omnia-Mount-Role")
	}
	return nil
}

// CheckNamespace refuses a name that no namespace can have.
func CheckNamespace(name string) error {
	if !isName(name) {
		return fmt.Errorf("%q is not a valid namespace name: give the AgentRuntime's namespace", name)
	}
	return nil
}

func isName(name string) bool { return len(content.IsDNS1123Label(name)) == 0 }

// Handle returns the name of the route's sandbox within its session.
func (r Route) Handle() string {
	return cmp.Or(r.Sandbox, v1alpha1.OnlySandbox) + "/" + cmp.Or(r.Instance, "default")
}

// AcquireSpec returns the acquire that finds or creates the route's sandbox.
func (r Route) AcquireSpec() v1alpha1.SandboxAcquireSpec {
	spec := v1alpha1.SandboxAcquireSpec{
		AgentRuntime: r.Runtime, SessionID: r.Session, Handle: r.Handle(), MustExist: r.MustExist, ResumeSession: true,
	}
	if r.grant.UID != "" {
		r.grant.Confine(&spec)
	}
	return spec
}

// RouteOfGrant returns the route to the sandbox that a token opens.
func RouteOfGrant(grant callertoken.Grant) Route {
	return Route{
		Namespace: grant.Namespace, Runtime: grant.Runtime, Session: grant.Session,
		Sandbox: grant.Sandbox(), Instance: grant.Instance(), grant: grant,
	}
}

func (r Route) sameSession(other Route) bool {
	return r.Namespace == other.Namespace && r.Runtime == other.Runtime && r.Session == other.Session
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
