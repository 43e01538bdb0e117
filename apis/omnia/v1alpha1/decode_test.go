package v1alpha1

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAgentRuntimeList_OneIsInvalid_AllAreDecoded(t *testing.T) {
	for spec, want := range map[string]string{
		`{"sandbox":{"enabled":true,"idleTimeout":"1d"}}`: `spec.sandbox.idleTimeout: Invalid value: "1d": ` +
			`must be a duration in the units h, m and s: did you mean 24h?`,
		`{"sandbox":{"idleTimeout":30}}`:            `spec.sandbox.idleTimeout: Invalid value: "30": needs a unit`,
		`{"sandbox":{"idleTimeout":{"minutes":5}}}`: "spec.sandbox.idleTimeout: Invalid value",
		`{"sandbox":{"enabled":"true"}}`:            `spec.sandbox.enabled: Invalid value: "true": must be true or false`,
		`{"sandbox":{"maxConcurrent":99999999999}}`: "spec.sandbox.maxConcurrent: Invalid value: \"99999999999\": must be a whole number",
		`{"sandbox":{"connections":[{"role":1}]}}`:  "spec.sandbox.connections[0].role: Invalid value: \"1\": must be a string",
		`{"sandbox":{"connections":{}}}`:            "spec.sandbox.connections: Invalid value: \"{}\": must be a list",
		`{"toolRegistryRef":"tools"}`:               `spec.toolRegistryRef: Invalid value: "tools": must be an object`,
		`[]`:                                        "spec: Invalid value",
	} {
		var list AgentRuntimeList
		require.NoError(t, json.Unmarshal([]byte(`{"items":[{"kind":"AgentRuntime","metadata":{"namespace":"a","name":"bad"},"spec":`+spec+`},
			{"spec":{"sandbox":{"idleTimeout":"1h"}}}]}`), &list), spec)
		bad, good := list.Items[0], list.Items[1]
		assert.Contains(t, bad.Invalid, "AgentRuntime a/bad is invalid: "+want)
		assert.Equal(t, "AgentRuntime", bad.Kind)
		assert.Equal(t, DefaultIdleTimeout, bad.IdleTimeout(), "its claims still expire")
		assert.Empty(t, good.Invalid)
		assert.Equal(t, time.Hour, good.IdleTimeout())
	}
}

func TestAgentRuntime_Invalid_KeepsItsOtherFields_AndRecovers(t *testing.T) {
	var runtime AgentRuntime
	require.NoError(t, json.Unmarshal([]byte(`{"spec":{"sandbox":{"releaseGrace":"1d","mountReleaseGrace":"1s","maxConcurrent":-500}}}`), &runtime))
	assert.Equal(t, DefaultReleaseGrace, runtime.ReleaseGrace())
	assert.Equal(t, time.Second, runtime.MountReleaseGrace())
	assert.Zero(t, runtime.MaxConcurrent())
	require.NoError(t, json.Unmarshal([]byte(`{"spec":{"sandbox":{"releaseGrace":"24h"}}}`), &runtime))
	assert.Empty(t, runtime.Invalid)
}

func TestToolRegistry_IsInvalidOnlyForItsSandboxes(t *testing.T) {
	for fields, want := range map[string]string{
		`"spec":{"sandboxes":[{"name":"a","maxInstances":"2"}]}`:                                   `spec.sandboxes\[0\].maxInstances`,
		`"spec":{"sandboxes":[{"name":"a"}],"handlers":[7,{"name":7}]}`:                            "^$",
		`"spec":{"sandboxes":[{"name":"a"}]},"status":{"conditions":[{"lastTransitionTime":"x"}]}`: "^$",
	} {
		var registry ToolRegistry
		require.NoError(t, json.Unmarshal([]byte("{"+fields+"}"), &registry))
		assert.Regexp(t, want, registry.Invalid)
		assert.Equal(t, "a", registry.Spec.Sandboxes[0].Name)
	}
}

func TestWorkspace_Invalid_StillOwnsItsNamespace(t *testing.T) {
	var workspace Workspace
	require.NoError(t, json.Unmarshal([]byte(`{"metadata":{"name":"w"},"spec":{"namespace":{"name":"a"},"directGrants":[{"expires":"tomorrow"}]}}`), &workspace))
	assert.Equal(t, "a", workspace.Spec.Namespace.Name)
	assert.Equal(t, `Workspace w is invalid: spec.directGrants[0].expires: Invalid value: "tomorrow": must be a time such as 2030-01-31T12:00:00Z`,
		workspace.Invalid)
}
