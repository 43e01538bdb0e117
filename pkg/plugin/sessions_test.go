package plugin

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestCommands_KnowSessions_AndWorkWithoutThem(t *testing.T) {
	const claims, sessions = "sandboxclaims.sandbox.omnia", "agentsessions.sandbox.omnia"
	refused := apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no"))
	noRights := map[string]error{"AgentSession": refused}
	onlySessions := map[string]error{"SandboxClaim": refused, "Sandbox": refused}
	for _, tt := range []struct {
		line        string
		unreadable  map[string]error
		calls, says string
	}{
		{"ls", nil, "kubectl get " + claims + "; kubectl get " + sessions, "^\n$"},
		{"ls", noRights, "kubectl get " + claims, "^$"},
		{"ls -o wide", onlySessions, "kubectl get --output=wide " + sessions, "^$"},
		{"ls -o name", nil, "kubectl get --output=name " + claims, "^$"},
		{"ls -w", nil, "kubectl get --watch=true " + claims, "^$"},
		{"ls --sessions -w fix", nil, "kubectl get --watch=true " + sessions + " fix", "^$"},
		{"why fix", nil, "", `(?s)^Running.*Pod: +run-0`},
		{"why fix", onlySessions, "", "some facts are left out.*\nRunning"},
		{"why fix", noRights, "", "has no claim fix.*\nforbidden"},
		{"why a", noRights, "", "^Bound"},
		{"why ags/a", nil, "", "^Pending"},
		{"logs fix -f", nil, "kubectl logs --container=agent run-0 --follow=true", "^$"},
		{"logs ags/a", nil, "", "has no pod. It is Pending: see kubectl sandbox why ags/a -n agents"},
		{"__complete why f", onlySessions, "", "fix\n"},
	} {
		t.Run(tt.line, func(t *testing.T) {
			w := newWorld(t)
			w.unreadable = tt.unreadable
			w.others = append(w.others,
				&v1alpha1.AgentSession{ObjectMeta: named("a"), Status: v1alpha1.AgentSessionStatus{Phase: v1alpha1.SessionPending}},
				&v1alpha1.AgentSession{ObjectMeta: named("fix"), Status: v1alpha1.AgentSessionStatus{Phase: v1alpha1.SessionRunning, SandboxName: "run"}},
				&v1alpha1.Sandbox{ObjectMeta: named("run"), Spec: v1alpha1.SandboxSpec{ClaimRef: &v1alpha1.ClaimReference{}}, Status: v1alpha1.SandboxStatus{PodName: "run-0"}})
			_, said := w.run(tt.line)
			assert.Equal(t, tt.calls, w.calls())
			assert.Regexp(t, tt.says, said)
		})
	}
}
