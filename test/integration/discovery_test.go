package integration

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

var (
	allVerbs    = metav1.Verbs{"create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"}
	statusVerbs = metav1.Verbs{"get", "patch", "update"}
	actionVerbs = metav1.Verbs{"create"}
)

func TestDiscovery_Golden(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	list, err := w.Kube.Discovery().ServerResourcesForGroupVersion(v1alpha1.SchemeGroupVersion.String())
	require.NoError(t, err)
	for i, r := range list.APIResources {
		if !strings.Contains(r.Name, "/") {
			assert.NotEmpty(t, r.StorageVersionHash, "%s: the storage version migrator looks for it", r.Name)
		}
		list.APIResources[i].StorageVersionHash = ""
	}
	assert.Equal(t, []metav1.APIResource{
		{Name: "agentrevocations", SingularName: "agentrevocation", Kind: "AgentRevocation", Verbs: allVerbs},
		{Name: "agents", SingularName: "agent", Namespaced: true, Kind: "Agent", Verbs: allVerbs},
		{Name: "agentsessions", SingularName: "agentsession", Namespaced: true, Kind: "AgentSession", Verbs: allVerbs, ShortNames: []string{"ags"}},
		{Name: "agentsessions/activity", Namespaced: true, Kind: "AgentSessionActivity", Verbs: actionVerbs},
		{Name: "agentsessions/result", Namespaced: true, Kind: "AgentSessionResult", Verbs: actionVerbs},
		{Name: "agentsessions/status", Namespaced: true, Kind: "AgentSession", Verbs: statusVerbs},
		{Name: "clustersandboxclasses", SingularName: "clustersandboxclass", Kind: "ClusterSandboxClass", Verbs: allVerbs, ShortNames: []string{"csbc"}},
		{Name: "connections", SingularName: "connection", Namespaced: true, Kind: "Connection", Verbs: allVerbs, ShortNames: []string{"conn"}},
		{Name: "connections/status", Namespaced: true, Kind: "Connection", Verbs: statusVerbs},
		{Name: "connectionsessions", SingularName: "connectionsession", Namespaced: true, Kind: "ConnectionSession", Verbs: allVerbs, ShortNames: []string{"connsess"}},
		{Name: "projectversions", SingularName: "projectversion", Namespaced: true, Kind: "ProjectVersion", Verbs: allVerbs, ShortNames: []string{"pver"}},
		{Name: "projectversions/approve", Namespaced: true, Kind: "SandboxSync", Verbs: actionVerbs},
		{Name: "projectversions/diff", Namespaced: true, Kind: "ProjectVersion", Verbs: metav1.Verbs{"get"}},
		{Name: "projectversions/outcome", Namespaced: true, Kind: "SandboxSync", Verbs: actionVerbs},
		{Name: "projectversions/proxy", Namespaced: true, Kind: "ProjectVersion", Verbs: actionVerbs},
		{Name: "projectversions/reject", Namespaced: true, Kind: "SandboxSync", Verbs: actionVerbs},
		{Name: "projectversions/retry", Namespaced: true, Kind: "SandboxSync", Verbs: actionVerbs},
		{Name: "projectversions/review", Namespaced: true, Kind: "SandboxSync", Verbs: actionVerbs},
		{Name: "projectversions/undo", Namespaced: true, Kind: "SandboxSync", Verbs: actionVerbs},
		{Name: "sandboxbuilds", SingularName: "sandboxbuild", Namespaced: true, Kind: "SandboxBuild", Verbs: allVerbs,
			ShortNames: []string{"sbbuild"}},
		{Name: "sandboxbuilds/progress", Namespaced: true, Kind: "BuildProgress", Verbs: actionVerbs},
		{Name: "sandboxbuilds/proxy", Namespaced: true, Kind: "SandboxProxyOptions", Verbs: metav1.Verbs{"get", "update"}},
		{Name: "sandboxbuilds/start", Namespaced: true, Kind: "BuildStart", Verbs: actionVerbs},
		{Name: "sandboxclaims", SingularName: "sandboxclaim", Namespaced: true, Kind: "SandboxClaim", Verbs: allVerbs, ShortNames: []string{"sbclaim"}},
		{Name: "sandboxclaims/acquire", Namespaced: true, Kind: "SandboxAcquire", Verbs: actionVerbs},
		{Name: "sandboxclaims/enrol", Namespaced: true, Kind: "SandboxEnrol", Verbs: actionVerbs},
		{Name: "sandboxclaims/hosts", Namespaced: true, Kind: "SandboxHosts", Verbs: actionVerbs},
		{Name: "sandboxclaims/preview", Namespaced: true, Kind: "SandboxPreview", Verbs: actionVerbs},
		{Name: "sandboxclaims/propose", Namespaced: true, Kind: "SandboxSync", Verbs: actionVerbs},
		{Name: "sandboxclaims/proxy", Namespaced: true, Kind: "SandboxProxyOptions", Verbs: metav1.Verbs{"create", "delete", "get", "patch", "update"}},
		{Name: "sandboxclaims/release", Namespaced: true, Kind: "SandboxRelease", Verbs: actionVerbs},
		{Name: "sandboxclaims/search", Namespaced: true, Kind: "SandboxSearch", Verbs: actionVerbs},
		{Name: "sandboxclaims/snapshot", Namespaced: true, Kind: "SnapshotTake", Verbs: actionVerbs},
		{Name: "sandboxclaims/status", Namespaced: true, Kind: "SandboxClaim", Verbs: statusVerbs},
		{Name: "sandboxclaims/sync", Namespaced: true, Kind: "SandboxSync", Verbs: actionVerbs},
		{Name: "sandboxclaims/touch", Namespaced: true, Kind: "SandboxTouch", Verbs: actionVerbs},
		{Name: "sandboxclasses", SingularName: "sandboxclass", Namespaced: true, Kind: "SandboxClass", Verbs: allVerbs, ShortNames: []string{"sbc"}},
		{Name: "sandboxes", SingularName: "sandbox", Namespaced: true, Kind: "Sandbox", Verbs: allVerbs, ShortNames: []string{"sbx"}},
		{Name: "sandboxes/scale", Namespaced: true, Group: "autoscaling", Version: "v1", Kind: "Scale", Verbs: metav1.Verbs{"get"}},
		{Name: "sandboxes/status", Namespaced: true, Kind: "Sandbox", Verbs: statusVerbs},
		{Name: "sandboxkeys", SingularName: "sandboxkey", Namespaced: true, Kind: "SandboxKey", Verbs: allVerbs, ShortNames: []string{"sbkey"}},
		{Name: "sandboxpools", SingularName: "sandboxpool", Namespaced: true, Kind: "SandboxPool", Verbs: allVerbs, ShortNames: []string{"sbp"}},
		{Name: "sandboxpools/scale", Namespaced: true, Group: "autoscaling", Version: "v1", Kind: "Scale", Verbs: statusVerbs},
		{Name: "sandboxpools/status", Namespaced: true, Kind: "SandboxPool", Verbs: statusVerbs},
		{Name: "sandboxprojects", SingularName: "sandboxproject", Namespaced: true, Kind: "SandboxProject",
			Verbs: allVerbs},
		{Name: "sandboxprojects/pull", Namespaced: true, Kind: "SandboxSync", Verbs: actionVerbs},
		{Name: "sandboxprojects/push", Namespaced: true, Kind: "SandboxSync", Verbs: actionVerbs},
		{Name: "sandboxsnapshots", SingularName: "sandboxsnapshot", Namespaced: true, Kind: "SandboxSnapshot", Verbs: allVerbs,
			ShortNames: []string{"sbsnap"}},
		{Name: "sandboxsnapshots/remove", Namespaced: true, Kind: "SnapshotRemove", Verbs: actionVerbs},
		{Name: "sandboxsnapshots/search", Namespaced: true, Kind: "SnapshotSearch", Verbs: actionVerbs},
		{Name: "sovereigntypolicies", SingularName: "sovereigntypolicy", Kind: "SovereigntyPolicy", Verbs: allVerbs},
		{Name: "trusttiers", SingularName: "trusttier", Kind: "TrustTier", Verbs: allVerbs},
		{Name: "workspacedirectories", SingularName: "workspacedirectory", Namespaced: true, Kind: "WorkspaceDirectory", Verbs: allVerbs, ShortNames: []string{"wsdir"}},
	}, list.APIResources)
}

func TestActions_WithABodyOfAnotherKind_AreBadRequests(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	version := v1alpha1.SchemeGroupVersion.String()
	list, err := w.Kube.Discovery().ServerResourcesForGroupVersion(version)
	require.NoError(t, err)
	actions := slices.DeleteFunc(list.APIResources, func(r metav1.APIResource) bool {
		return !slices.Equal(r.Verbs, actionVerbs) || strings.HasSuffix(r.Name, "/proxy")
	})
	require.NotEmpty(t, actions)
	for _, action := range actions {
		resource, subresource, _ := strings.Cut(action.Name, "/")
		for _, kind := range []metav1.TypeMeta{{APIVersion: version, Kind: "SandboxClass"}, {APIVersion: "v1", Kind: "Status"}} {
			body, err := json.Marshal(kind)
			require.NoError(t, err)
			err = w.Kube.Discovery().RESTClient().Post().
				AbsPath("/apis", version, "namespaces", w.namespace, resource, "x", subresource).
				SetHeader("Content-Type", runtime.ContentTypeJSON).Body(body).Do(t.Context()).Error()
			assert.True(t, apierrors.IsBadRequest(err), "a %s to %s: %v", kind.Kind, action.Name, err)
		}
	}
}

func TestOpenAPI_DescribesEveryField(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	text := framework.Eventually(t, framework.BoundTimeout, "the aggregator has the group's OpenAPI", func(ctx context.Context) ([]byte, error) {
		return w.Kube.Discovery().RESTClient().Get().AbsPath("/openapi/v3/apis", v1alpha1.SchemeGroupVersion.String()).
			SetHeader("Accept", runtime.ContentTypeJSON).DoRaw(ctx)
	}, json.Valid)
	document := struct {
		Components struct {
			Schemas map[string]struct {
				Properties map[string]struct{ Description string }
			}
		}
	}{}
	require.NoError(t, json.Unmarshal(text, &document))
	described := 0
	for name, schema := range document.Components.Schemas {
		if !strings.HasPrefix(name, "omnia.") {
			continue // Kubernetes' own, or a list's, which nobody asks to have explained
		}
		for property, p := range schema.Properties {
			assert.NotEmpty(t, p.Description, "%s.%s", name, property)
			described++
		}
	}
	assert.Positive(t, described)
}
