package ha

import (
	"encoding/json"
	"fmt"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver"
)

// upgradeAndBack plays another build: its template differs, and it has stored claims and a Sandbox with fields that this one does
// not know. Then it rolls the replicas back.
func (h *ha) upgradeAndBack() {
	claim := h.claimOf("every")
	acquires := h.startAcquires()
	h.rolled("patch", haDeployment, "--patch", `{"spec": {"template": {
		"metadata": {"annotations": {"sandbox.omnia/build": "later"}},
		"spec": {"containers": [{"name": "server", "env": [{"name": "LATER_BUILD", "value": "true"}]}]}}}}`)
	h.storedByALaterBuild("sandboxclaims", claim.Name)
	h.storedByALaterBuild("sandboxclaims", h.claimOf(standing[0]).Name)
	h.storedByALaterBuild("sandboxes", claim.Status.SandboxName)
	h.rolled("rollout", "undo", haDeployment)
	for _, pod := range h.Servers() {
		assert.NotContains(h.T, pod.Annotations, "sandbox.omnia/build", "it was rolled back")
	}
	acquires.noneFails()
	require.Equal(h.T, claim.UID, h.Acquire("every").UID, "what is not known is no hindrance")
	labelled, err := h.Sandbox.SandboxV1alpha1().SandboxClaims(h.NS).
		Patch(h.T.Context(), claim.Name, types.MergePatchType,
			[]byte(`{"metadata": {"labels": {"sandbox.omnia/test": "labelled"}}}`), metav1.PatchOptions{})
	require.NoError(h.T, err, "nor to an update")
	assert.Equal(h.T, claim.UID, labelled.UID)
	assert.Equal(h.T, claim.Spec, labelled.Spec)
	assert.Equal(h.T, v1alpha1.PhaseBound, labelled.Status.Phase)
}

// claimOf is the claim of a session's sandbox, Bound.
func (h *ha) claimOf(session string) *v1alpha1.SandboxClaim {
	h.T.Helper()
	claim, err := h.Sandbox.SandboxV1alpha1().SandboxClaims(h.NS).Get(h.T.Context(), h.Acquire(session).Name,
		metav1.GetOptions{})
	require.NoError(h.T, err)
	return claim
}

// storedByALaterBuild puts fields into what is stored of an object that no server of this build would.
func (h *ha) storedByALaterBuild(resource, name string) {
	h.T.Helper()
	client, err := h.etcd.Access().Client()
	require.NoError(h.T, err)
	defer func() { _ = client.Close() }()
	key := apiserver.DefaultEtcdPrefix + "/" + v1alpha1.SchemeGroupVersion.Group + "/" + resource + "/" + h.NS + "/" + name
	for { // It may be written meanwhile.
		stored, err := client.Get(h.T.Context(), key)
		require.NoError(h.T, err)
		require.Len(h.T, stored.Kvs, 1, "it is stored at %s", key)
		later, err := withLaterFields(stored.Kvs[0].Value)
		require.NoError(h.T, err)
		done, err := client.Txn(h.T.Context()).
			If(clientv3.Compare(clientv3.ModRevision(key), "=", stored.Kvs[0].ModRevision)).
			Then(clientv3.OpPut(key, string(later))).Commit()
		require.NoError(h.T, err)
		if done.Succeeded {
			return
		}
	}
}

func withLaterFields(stored []byte) ([]byte, error) {
	var object map[string]any
	if err := json.Unmarshal(stored, &object); err != nil {
		return nil, fmt.Errorf("reading a stored object: %w", err)
	}
	object["later"] = "new at the top"
	for _, part := range []string{"metadata", "spec", "status"} {
		fields, ok := object[part].(map[string]any)
		if !ok {
			return nil, fmt.Errorf("a stored object has no %s", part)
		}
		fields["later"] = map[string]any{"is": []string{"a", "b"}}
	}
	return json.Marshal(object)
}
