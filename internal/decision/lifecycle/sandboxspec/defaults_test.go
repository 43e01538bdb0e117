package sandboxspec

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// copyOf returns the copy that a Sandbox gets of a class.
func copyOf(t *testing.T, text string, request Request, env Environment) *v1alpha1.SandboxClassSpec {
	t.Helper()
	class := &v1alpha1.SandboxClassSpec{}
	require.NoError(t, yaml.UnmarshalStrict([]byte(text), class))
	unchanged := class.DeepCopy()
	spec, verdict := Resolve(class, request, env)
	require.NotNil(t, spec, verdict.Message)
	assert.Equal(t, unchanged, class)
	return &spec.Class
}

func TestResolve_WritesTheDefaultsIntoTheCopy_UnlessTheClassHasChosen(t *testing.T) {
	const chosen = `{image: a, resources: {}, snapshots: false, transparentNetwork: false, hostname: own,
  filesystem: {scratch: [{name: t, mountPath: /tmp/, sizeLimit: 1Mi}]},
  toolServer: {shell: sh, maxOutputBytes: 1024, defaultTimeoutSeconds: 1, previewAddress: Forwarded,
    removeStaleLocks: false, gitBaseline: false}}`
	for class, want := range map[string]string{
		"{image: a, toolServer: {}}": `{image: a, resources: {}, snapshots: true, transparentNetwork: true, hostname: sandbox,
  filesystem: {scratch: [{name: sandbox-tmp, mountPath: /tmp, sizeLimit: 4Gi, medium: Disk}]},
  toolServer: {shell: bash, maxOutputBytes: 32768, defaultTimeoutSeconds: 50, previewAddress: Localhost,
    removeStaleLocks: true, gitBaseline: true}}`,
		"{image: a}": "{image: a, resources: {}}",
		chosen:       chosen,
	} {
		got, err := yaml.Marshal(copyOf(t, class, Request{}, Environment{}))
		require.NoError(t, err)
		assert.YAMLEq(t, want, string(got))
	}
}

func TestResolve_LeavesOutTheDefaults_ThatASandboxCannotHave(t *testing.T) {
	const workspace = "filesystem: {workspace: {mountPath: /w}}, mounts: [{role: scratch}, {role: wiki}, {role: docs, access: ReadOnly}]"
	const volume = "volumes: [{name: v, persistentVolumeClaim: v, mountPath: /v, access: "
	inProject := Request{TargetPath: "a", Settings: v1alpha1.SandboxSettings{Project: "b"}}
	inGroup := Request{Settings: v1alpha1.SandboxSettings{Group: &v1alpha1.SandboxGroup{}}}
	mounting := func(role string) Request { return Request{Mount: v1alpha1.SandboxMount{Role: role}} }
	for _, tt := range []struct {
		fields                           string
		request                          Request
		snapshots, transparent, hostname bool
	}{
		{"runtimeClassName: gvisor", Request{}, true, false, true},
		{"runtimeClassName: gvisor, fullRoot: true", Request{}, true, true, true},
		{"ports: [{name: dns, port: 53}]", Request{}, true, false, true},
		{workspace, mounting(v1alpha1.MountRoleSession), false, true, true},
		{workspace, mounting("docs"), false, true, true},
		{workspace, mounting("wiki"), false, true, false},
		{workspace + ", projects: {homePath: /h}", inProject, false, true, false},
		{volume + "ReadOnly}]", Request{}, true, true, true},
		{volume + "ReadWrite}]", Request{}, true, true, false},
		{volume + "ReadWrite, optional: true}]", Request{}, true, true, true},
		{"allowedSettings: {groups: true}", inGroup, true, true, false},
	} {
		class := copyOf(t, "{toolServer: {}, "+tt.fields+"}", tt.request, Environment{})
		assert.Equal(t, tt.snapshots, class.HasSnapshots(), tt.fields)
		assert.Equal(t, tt.transparent, class.HasTransparentNetwork(), tt.fields)
		assert.Equal(t, tt.hostname, class.Hostname != "", tt.fields)
	}
}

func TestResolve_AConnectionOnAPortOfTheProxy_KeepsTheProxyVariables(t *testing.T) {
	for port, transparent := range map[int32]bool{443: true, 3128: false} {
		find := func(string) *v1alpha1.Connection {
			c := &v1alpha1.Connection{}
			c.Spec.Hosts, c.Spec.Port = []string{"a.example.com"}, port
			return c
		}
		request := Request{Connections: []v1alpha1.ConnectionBinding{{Role: "a", Connection: "a"}}}
		class := copyOf(t, "{toolServer: {}, connections: [{role: a}]}", request, Environment{Connections: find})
		assert.Equal(t, transparent, class.HasTransparentNetwork(), port)
	}
}
