package delegation

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/utils/clock"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation/delegationtest"
)

func TestSignedIn(t *testing.T) {
	issuer := delegationtest.New()
	defer issuer.Close()
	const account = "system:serviceaccount:jobs:agent"
	ofAgent := issuer.Claims("u1", "s", "agent", "team")
	for name, tt := range map[string]struct {
		caller, runtime string
		claims          delegationtest.Claims
		want            string
	}{
		"a person":                         {"ann", "agent", nil, "^{" + Pseudonym("ann") + " " + Pseudonym("ann") + "}"},
		"a ServiceAccount alone":           {account, "agent", nil, "is not a person"},
		"anonymous":                        {user.Anonymous, "", nil, "is not a person"},
		"an agent with its user's token":   {account, "agent", ofAgent, "^{u1 [0-9a-f]{16}}"},
		"a token for another runtime":      {account, "other", ofAgent, "another runtime"},
		"a user who has not signed in":     {account, "agent", ofAgent.With("origin", "anonymous"), "the user must sign in"},
		"an enrolment by a portal":         {account, "", ofAgent.With("act", map[string]any{}), "^{u1 "},
		"an enrolment by an agent's token": {account, "", ofAgent, "is for an agent"},
	} {
		ctx := t.Context()
		if tt.claims != nil {
			ctx = WithToken(ctx, issuer.Sign(tt.claims))
		}
		asked := Request{Caller: &user.DefaultInfo{Name: tt.caller}, Session: "s", Runtime: tt.runtime, Workspace: &omniav1alpha1.Workspace{ObjectMeta: metav1.ObjectMeta{Name: "team"}}}
		assert.Regexp(t, tt.want, fmt.Sprint(New(issuer.Name, issuer.JWKSURL, clock.RealClock{}).SignedIn(ctx, asked)), name)
		if _, err := New("", "", clock.RealClock{}).SignedIn(ctx, asked); tt.claims != nil {
			assert.ErrorContains(t, err, "accepts no delegation tokens")
		}
	}
}
