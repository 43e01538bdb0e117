package formats

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver"
	"github.com/altairalabs/omnia-sandboxes/pkg/keys"
)

// dropped are the fields that today's types no longer have, by fixture and resource. They described a sandbox's Deployment, and are listed in
// docs/upgrade.md.
var dropped = map[string][]string{"format-1 sandboxclaims": {".status.class", ".status.deployment"}}

// leaves returns each value of a JSON document by its path.
func leaves(t *testing.T, text []byte) map[string]any {
	var document any
	require.NoError(t, json.Unmarshal(text, &document))
	found := map[string]any{}
	var walk func(path string, value any)
	walk = func(path string, value any) {
		switch value := value.(type) {
		case map[string]any:
			for key, part := range value {
				walk(path+"."+key, part)
			}
		case []any:
			for i, part := range value {
				walk(fmt.Sprintf("%s[%d]", path, i), part)
			}
		default:
			found[path] = value
		}
	}
	walk("", document)
	return found
}

func TestStoredObjects_DecodedAndEncodedAgain_KeepEveryField(t *testing.T) {
	codec := apiserver.Codecs.LegacyCodec(v1alpha1.SchemeGroupVersion)
	for _, f := range fixtures(t) {
		for key, value := range f.etcd {
			t.Run(f.name+"/"+key, func(t *testing.T) {
				object, err := runtime.Decode(codec, value)
				require.NoError(t, err)
				again, err := runtime.Encode(codec, object)
				require.NoError(t, err)
				resource, _, _ := strings.Cut(key, "/")
				got := leaves(t, again)
				for path, want := range leaves(t, value) {
					if !slices.ContainsFunc(dropped[f.name+" "+resource], func(field string) bool { return strings.HasPrefix(path, field+".") }) {
						assert.Equal(t, want, got[path], path)
					}
				}
			})
		}
	}
}

func TestFormat2_HasAnObjectOfEveryKindThatItStored(t *testing.T) {
	resources := sets.New[string]()
	for key := range open(t, "format-2").etcd {
		resource, _, _ := strings.Cut(key, "/")
		resources.Insert(resource)
	}
	assert.Equal(t, []string{
		"agentrevocations", "agents", "agentsessions", "clustersandboxclasses", "connections", "connectionsessions", "projectversions",
		"sandboxclaims", "sandboxclasses", "sandboxes", "sandboxpools", "sovereigntypolicies", "trusttiers", "workspacedirectories",
	}, sets.List(resources))
}

func TestSealedSession_OpensWithItsKey_OnlyForItsOwner(t *testing.T) {
	opened := 0
	for _, f := range fixtures(t) {
		for _, s := range stored[v1alpha1.ConnectionSession](t, f, "connectionsessions") {
			ring := keys.Ring{{1}, testSeal} // as after a rotation
			owner := keys.Owner{Namespace: s.Namespace, ConnectionUID: string(s.Spec.ConnectionUID), Subject: s.Spec.Subject}
			state, err := ring.Decrypt(s.Spec.KeyID, s.Spec.Sealed, owner)
			require.NoError(t, err, f.name)
			assert.JSONEq(t, browserState, string(state), f.name)

			owner.Subject = "another"
			_, err = ring.Decrypt(s.Spec.KeyID, s.Spec.Sealed, owner)
			assert.Error(t, err, f.name)
			opened++
		}
	}
	assert.Positive(t, opened)
}
