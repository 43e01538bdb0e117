package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func TestAgentRuntime_WithAValueThatCannotBeRead_AffectsOnlyItsOwnUsers(t *testing.T) {
	w, neighbour := newWorld(t, onFakeNodes), newWorld(t, onFakeNodes)
	claim := w.bound("s")
	patch := func(fields string) func(context.Context) (string, error) {
		return func(ctx context.Context) (string, error) {
			return w.Kubectl(ctx, "--namespace", w.namespace, "patch", "agentruntime", runtimeName, "--type=merge", "--patch", `{"spec":{"sandbox":{`+fields+`}}}`)
		}
	}
	typo := patch(`"idleTimeout":"1d","releaseGrace":"0s"`)
	_, err := typo(t.Context())
	require.ErrorContains(t, err, "spec.sandbox.idleTimeout: Invalid value")
	require.ErrorContains(t, err, "write a day as 24h")

	// Omnia's own CRD may accept it.
	const rule = "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/sandbox/properties/idleTimeout/x-kubernetes-validations"
	t.Cleanup(func() { assert.NoError(t, w.InstallOmnia(context.WithoutCancel(t.Context()))) })
	_, err = w.Kubectl(t.Context(), "patch", "crd", "agentruntimes.omnia.altairalabs.ai", "--type=json", "--patch", `[{"op":"remove","path":"`+rule+`"}]`)
	require.NoError(t, err)
	framework.Eventually(t, framework.Shortly, "the typo is stored", typo, func(string) bool { return true })

	w.dryRunRefused("other", `spec.sandbox.idleTimeout: Invalid value: "1d": must be a duration in the units h, m and s: did you mean 24h?`)
	_, err = w.acquireNow(w.agent, "other")
	assert.Equal(t, v1alpha1.StatusReasonInvalidConfiguration, apierrors.ReasonForError(err))
	require.NoError(t, w.helper().ReleaseSession(t.Context(), runtimeName, "s"))
	w.Gone(t, claim)

	neighbour.bound("s")
	newWorld(t, onFakeNodes).bound("s") // the caches still follow the cluster
	_, err = patch(`"idleTimeout":"24h"`)(t.Context())
	require.NoError(t, err)
	w.dryRunAllowed("s")
}

func TestQuantityOrDuration_Mistyped_EveryKindOfWriteNamesTheFieldAndTheIntent(t *testing.T) {
	t.Parallel()
	w := newSessionWorld(t)
	w.Create(t, framework.MakeClass("shell").OnFakeNodes().In(w.namespace))
	for typo, want := range map[string]string{
		"512MB": `spec.resources.limits[memory]: Invalid value: "512MB": must be a quantity: did you mean 512Mi?`,
		"512m":  `spec.resources.limits[memory]: Invalid value: "512m": is less than 1Mi, because m means thousandths of a byte: did you mean 512Mi?`,
	} {
		spec := fmt.Sprintf(`"spec":{"image":"shell","resources":{"limits":{"cpu":"1","memory":%q}}}`, typo)
		for _, command := range []string{"create", "apply --server-side"} {
			class := `{"apiVersion":"sandbox.omnia/v1alpha1","kind":"SandboxClass","metadata":{"name":"new"},` + spec + `}`
			out, _ := w.apply(t.Context(), class, strings.Fields(command)...)
			assert.Contains(t, out, want, command)
		}
		for kind, patch := range map[string]string{
			"merge": "{" + spec + "}", "strategic": "{" + spec + "}",
			"json": fmt.Sprintf(`[{"op":"add","path":"/spec/resources/limits/memory","value":%q}]`, typo),
		} {
			_, err := w.Kubectl(t.Context(), "--namespace", w.namespace, "patch", "sandboxclass", "shell", "--type", kind, "--patch", patch)
			assert.ErrorContains(t, err, want, kind)
		}
	}
	assert.Contains(t, w.submit("create", "s", "ttl: 2d"), `spec.ttl: Invalid value: "2d": must be a duration in the units h, m and s: did you mean 48h?`)
}
