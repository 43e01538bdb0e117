package integration

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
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
		{Name: "clustersandboxclasses", SingularName: "clustersandboxclass", Kind: "ClusterSandboxClass", Verbs: allVerbs, ShortNames: []string{"csbc"}},
		{Name: "connections", SingularName: "connection", Namespaced: true, Kind: "Connection", Verbs: allVerbs, ShortNames: []string{"conn"}},
		{Name: "connections/status", Namespaced: true, Kind: "Connection", Verbs: statusVerbs},
		{Name: "projectversions", SingularName: "projectversion", Namespaced: true, Kind: "ProjectVersion", Verbs: allVerbs, ShortNames: []string{"pver"}},
		{Name: "projectversions/retry", Namespaced: true, Kind: "SandboxSync", Verbs: actionVerbs},
		{Name: "projectversions/undo", Namespaced: true, Kind: "SandboxSync", Verbs: actionVerbs},
		{Name: "sandboxclaims", SingularName: "sandboxclaim", Namespaced: true, Kind: "SandboxClaim", Verbs: allVerbs, ShortNames: []string{"sbclaim"}},
		{Name: "sandboxclaims/acquire", Namespaced: true, Kind: "SandboxAcquire", Verbs: actionVerbs},
		{Name: "sandboxclaims/proxy", Namespaced: true, Kind: "SandboxProxyOptions", Verbs: metav1.Verbs{"create", "delete", "get", "patch", "update"}},
		{Name: "sandboxclaims/release", Namespaced: true, Kind: "SandboxRelease", Verbs: actionVerbs},
		{Name: "sandboxclaims/status", Namespaced: true, Kind: "SandboxClaim", Verbs: statusVerbs},
		{Name: "sandboxclaims/sync", Namespaced: true, Kind: "SandboxSync", Verbs: actionVerbs},
		{Name: "sandboxclaims/touch", Namespaced: true, Kind: "SandboxTouch", Verbs: actionVerbs},
		{Name: "sandboxclasses", SingularName: "sandboxclass", Namespaced: true, Kind: "SandboxClass", Verbs: allVerbs, ShortNames: []string{"sbc"}},
		{Name: "sandboxes", SingularName: "sandbox", Namespaced: true, Kind: "Sandbox", Verbs: allVerbs, ShortNames: []string{"sbx"}},
		{Name: "sandboxes/scale", Namespaced: true, Group: "autoscaling", Version: "v1", Kind: "Scale", Verbs: metav1.Verbs{"get"}},
		{Name: "sandboxes/status", Namespaced: true, Kind: "Sandbox", Verbs: statusVerbs},
		{Name: "sandboxpools", SingularName: "sandboxpool", Namespaced: true, Kind: "SandboxPool", Verbs: allVerbs, ShortNames: []string{"sbp"}},
		{Name: "sandboxpools/scale", Namespaced: true, Group: "autoscaling", Version: "v1", Kind: "Scale", Verbs: statusVerbs},
		{Name: "sandboxpools/status", Namespaced: true, Kind: "SandboxPool", Verbs: statusVerbs},
		{Name: "workspacedirectories", SingularName: "workspacedirectory", Namespaced: true, Kind: "WorkspaceDirectory", Verbs: allVerbs, ShortNames: []string{"wsdir"}},
	}, list.APIResources)
}

func TestOpenAPI_DescribesEveryField(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	paths, err := w.Kube.Discovery().OpenAPIV3().Paths()
	require.NoError(t, err)
	text, err := paths["apis/"+v1alpha1.SchemeGroupVersion.String()].Schema(runtime.ContentTypeJSON)
	require.NoError(t, err)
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
