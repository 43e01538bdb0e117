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
	"k8s.io/apimachinery/pkg/runtime/serializer"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/install"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
)

// dropped are the fields that today's types no longer have, by fixture and resource. They described a sandbox's
// Deployment, and are listed in CHANGELOG.md.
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
	scheme := runtime.NewScheme()
	install.Install(scheme)
	codec := serializer.NewCodecFactory(scheme).LegacyCodec(v1alpha1.SchemeGroupVersion)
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

func TestFixtures_HaveAnObjectOfEveryKindThatTheirFormatStored(t *testing.T) {
	format1 := []string{"clustersandboxclasses", "sandboxclaims", "sandboxclasses"}
	format2 := slices.Concat(format1, []string{
		"agentrevocations", "agents", "agentsessions", "connections", "connectionsessions", "projectversions",
		"sandboxes", "sandboxpools", "sovereigntypolicies", "trusttiers", "workspacedirectories",
	})
	format3 := slices.Concat(format2, []string{"sandboxkeys"})
	format4 := slices.Concat(format3, []string{"sandboxbuilds", "sandboxprojects", "sandboxsnapshots"})
	kinds := map[string][]string{
		"format-1": format1, "format-2": format2, "format-3": format3, "format-4": format4, "format-5": format4,
		"format-6": format4,
	}
	for _, f := range fixtures(t) {
		assert.ElementsMatch(t, kinds[f.name], f.resources(), f.name)
	}
}

func TestSealedVariables_OpenWithTheirKey_OnlyForTheirClaim(t *testing.T) {
	f := open(t, "format-3")
	for _, session := range []string{runningSession, suspendedSession} {
		claim := storedClaim(t, f, session, toolsHandle)
		ring := keys.Ring{{1}, testSeal} // as after a rotation
		sealed := (*keys.SealedVariables)(claim.Status.Variables)
		variables, err := ring.OpenVariables(sealed, claim.Namespace, claim.Name)
		require.NoError(t, err, session)
		assert.Equal(t, map[string]string{variable: variableOf(session)}, variables)

		_, err = ring.OpenVariables(sealed, claim.Namespace, "another")
		assert.Error(t, err, session)
	}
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
