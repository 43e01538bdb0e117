package lookup

import (
	"context"
	"errors"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
)

// sessionPrefix stands before the name of an AgentSession if a claim has the same name.
const sessionPrefix = "ags/"

// ClaimOrSession finds a claim of this name, or else an AgentSession. A person may have rights on only one of the
// kinds.
func ClaimOrSession(ctx context.Context, c *cluster.Client,
	name string) (*v1alpha1.SandboxClaim, *v1alpha1.AgentSession, error) {
	session := &v1alpha1.AgentSession{}
	if name, prefixed := strings.CutPrefix(name, sessionPrefix); prefixed {
		return nil, session, c.Get(ctx, name, session)
	}
	claim, err := Claim(ctx, c, name)
	if err == nil {
		return claim, nil, nil
	}
	if sessionErr := c.Get(ctx, name, session); sessionErr != nil {
		return nil, nil, errors.Join(err, sessionErr)
	}
	return nil, session, nil
}

// ClaimAndSessionNames returns the names of the claims and AgentSessions that could be listed.
func ClaimAndSessionNames(ctx context.Context, c *cluster.Client) ([]string, error) {
	names, err := ClaimNames(ctx, c)
	var sessions v1alpha1.AgentSessionList
	err = errors.Join(err, c.Objects.List(ctx, &sessions, client.InNamespace(c.Namespace)))
	for i := range sessions.Items {
		names = append(names, sessions.Items[i].Name)
	}
	return names, err
}
