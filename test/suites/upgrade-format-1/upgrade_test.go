package upgradeformat1

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/upgrade"
)

// format1 is the commit of the release that stores this format.
const format1 = "93000ef"

func TestUpgrade_FromFormat1_AHandleKeepsItsClaim_AndTheOldObjectsStayUntilTheyAreRemoved(t *testing.T) {
	p, ctx := upgrade.WithEarlier(t, format1), t.Context()
	server := filepath.Join(p.Dir, "server.tar")
	_, err := image.WritePackage(ctx, filepath.Join(p.Dir, "earlier"), "./cmd/sandbox-apiserver", server, image.Spec{Reference: framework.ServerImage})
	require.NoError(t, err)
	p.Does(`go -C "$ROOT" run ./hack/cluster load $1
		for folder in omnia-crds overlays/local; do kubectl apply --server-side -k earlier/manifests/$folder; done`, server)
	t.Cleanup(func() {
		_, err := p.Tries(context.Background(), "kubectl delete crd connections.omnia.altairalabs.ai")
		assert.NoError(t, err)
	})
	require.NoError(t, p.WaitServed(ctx))
	p.Prepare()
	old := p.Acquire("s")
	const oldObjects = "kubectl get -n $NS deployments,pods,services,networkpolicies -l omnia.altairalabs.ai/sandbox-claim-uid=$1 -o name"
	before := p.Does(oldObjects, string(old.UID))
	require.Len(t, strings.Fields(before), 4)

	require.NoError(t, p.LoadServerImage(ctx))
	p.Does(`kubectl apply --server-side --force-conflicts -k "$ROOT/manifests/omnia-crds"; kubectl apply --server-side -k "$ROOT/manifests/overlays/local"
		kubectl rollout status -n sandbox-system statefulset/sandbox-apiserver --timeout=5m`)
	now := p.Acquire("s")
	assert.Equal(t, old.UID, now.UID)
	assert.Equal(t, now.Name, p.Does("kubectl get sbclaim -n $NS -o jsonpath={.items[*].metadata.name}"), "there is no second claim")

	const event = "kubectl get events -n $NS --field-selector reason=LeftByEarlierVersion -o jsonpath={..message}"
	note := p.Sees(old.Name+"-sandbox", event)
	t.Log(note)
	p.AfterCollector(t, p.NS)
	assert.Equal(t, before, p.Does(oldObjects, string(old.UID)))
	p.Does(note[strings.Index(note, "kubectl delete"):])
	assert.Empty(t, p.Does(oldObjects, string(old.UID)))
}
