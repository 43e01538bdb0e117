package storage

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
)

// connection is a sandboxclaim.ConnectionFinder. Every Connection exists but "missing", and all have the same host. The cache still has that one.
func connection(_ context.Context, name, version string) (*v1alpha1.Connection, []txn.Condition, error) {
	c := &v1alpha1.Connection{ObjectMeta: metav1.ObjectMeta{Name: name}}
	c.Spec.Hosts, c.Spec.Env = []string{"a.example.com"}, []v1alpha1.EnvVar{{Name: name}}
	switch {
	case name == "missing" && version == txn.FromCache:
		return c, []txn.Condition{clientv3.Compare(clientv3.ModRevision("a Connection that was deleted"), "=", 1)}, nil
	case name == "missing":
		return nil, nil, nil
	}
	return c, nil, nil
}

// binds binds Connections to the roles 0, which is required, and 1, and acquires.
func (w *world) binds(names ...string) (*sandbox.SandboxAcquireStatus, error) {
	w.config.Connections = connection
	w.config.Classes = func(context.Context, string, v1alpha1.ClassReference, string) (*v1alpha1.SandboxClassSpec,
		[]txn.Condition, error) {
		return &v1alpha1.SandboxClassSpec{Connections: []v1alpha1.ClassConnection{{Role: "0", Required: true}, {Role: "1"}}, Env: []v1alpha1.EnvVar{{Name: "reserved"}}}, nil, nil
	}
	w.reconfigure()
	spec := w.runtimes["my-agent"].Spec.Sandbox
	spec.Connections = nil
	for role, name := range names {
		spec.Connections = append(spec.Connections, omniav1alpha1.ConnectionBinding{Role: strconv.Itoa(role), Connection: name})
	}
	return w.acquire(w.agent(), v1alpha1.AnyClaim, acquireOf("s", "shell/default", 0))
}

func TestAcquire_ConnectionsThatDoNotCheck_AreRefused(t *testing.T) {
	w := newWorld(t, 10)
	for names, want := range map[string]string{
		"": "422 ConnectionRequired", "missing": "422 ConnectionNotFound", "../a": "422 ConnectionNotFound", "a b": "409 ConnectionsConflict", "reserved": "409 ConnectionVariableReserved",
	} {
		_, err := w.binds(strings.Fields(names)...)
		var refused *apierrors.StatusError
		require.ErrorAs(t, err, &refused, names)
		assert.Equal(t, want, fmt.Sprint(refused.Status().Code, " ", refused.Status().Reason))
	}
}

func TestAcquire_AClaimKeepsItsBindings_AndItsReplacementTakesTheCurrentOnes(t *testing.T) {
	w := newWorld(t, 10)
	for _, name := range []string{"a", "b", "c"} { // also after a second failure
		_, err := w.binds(name)
		require.NoError(t, err)
		got, err := w.binds("missing")
		require.NoError(t, err)
		assert.Equal(t, []sandbox.ConnectionBinding{{Role: "0", Connection: name}}, w.get(got.ClaimName).Spec.Connections)
		w.becomes(got.ClaimName, sandbox.PhaseFailed, string(v1alpha1.StatusReasonConnectionNotFound), "")
	}
}

func TestAcquire_ABindingWhoseRoleTheClassLacks_IsAWarning(t *testing.T) {
	w := newWorld(t, 10)
	got, err := w.binds("a", "a", "index")
	require.NoError(t, err)
	claim := w.get(got.ClaimName)
	table, err := w.Claims.ConvertToTable(t.Context(), claim, nil)
	require.NoError(t, err)
	assert.Contains(t, table.Rows[0].Cells, v1alpha1.ConditionConnectionsIgnored)
	assert.Contains(t, v1alpha1.Warnings(claim.Status.Conditions)[0].Message, `cannot use Connection "index" (role "2"), because its class does not offer`)
}

func TestAcquire_APerUserConnection_IsBoundToTheVerifiedUser(t *testing.T) {
	w := enrolWorld(t)
	w.allowed["acquire agentruntimes"] = true
	w.registry.Spec.Sandboxes[0].ClassRef.Name = "browser-enrol"
	w.registry.Spec.Sandboxes[0].Connections = []omniav1alpha1.ConnectionBinding{{Role: "site", Connection: "own"}}
	w.config.Sessions = func(context.Context, string, string) (*v1alpha1.ConnectionSession, []txn.Condition, error) {
		return nil, nil, nil
	}
	w.reconfigure()

	_, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	require.Equal(t, v1alpha1.StatusReasonUserNotVerified, apierrors.ReasonForError(err), "%v", err)
	require.ErrorContains(t, err, "is not a person")

	_, err = w.acquire(w.person("ann"), anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	want := sandbox.ConnectionBinding{Role: "site", Connection: "own", Subject: delegation.Pseudonym("ann")}
	assert.Equal(t, []sandbox.ConnectionBinding{want}, w.get(shellClaim).Spec.Connections)
}
