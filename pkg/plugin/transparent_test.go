package plugin

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestInit_TransparentNetwork_IsOptIn_AndLeavesExistingObjectsAsTheyAre(t *testing.T) {
	class := func(transparent bool) client.Object {
		spec := printedClass(t, "--evaluations --no-network").Spec
		spec.TransparentNetwork = transparent
		return &v1alpha1.SandboxClass{ObjectMeta: named("my-agent-shell"), Spec: spec}
	}
	opaque := &v1alpha1.Connection{ObjectMeta: named("my-agent-internet")}
	for _, tt := range []struct {
		flags             string
		existing          []client.Object
		class, connection bool
	}{
		{"", nil, false, false},
		{"--transparent-network", nil, true, true},
		{"--evaluations", nil, true, true},
		{"--evaluations --transparent-network=false", nil, false, false},
		{"--evaluations", []client.Object{class(false)}, false, false},
		{"", []client.Object{class(true)}, true, true},
		{"--evaluations", []client.Object{class(true), opaque}, true, false},
		{"--evaluations --transparent-network", []client.Object{class(false), opaque}, true, true},
	} {
		w := newWorld(t)
		for _, object := range tt.existing {
			w.others = append(w.others, object.DeepCopyObject().(client.Object))
		}
		code, said := w.run("init --internet " + tt.flags)
		require.Zero(t, code, said)
		assert.Equal(t, tt.class, strings.Contains(said, "transparentNetwork: true"), tt)
		assert.Equal(t, tt.connection, strings.Contains(said, "transparent: true"), tt)
	}
	_, said := newWorld(t).run("init --transparent-network --allow a.example.com --port 8443")
	assert.Contains(t, said, "Warning: sandboxes keep the proxy variables")
}

func TestAllow_TransparentNetwork_ConvertsTheClassAndItsConnectionToAllHosts(t *testing.T) {
	for _, commands := range [][]string{
		{"--internet", "--transparent-network"}, {"--transparent-network", "--internet"},
		{"--internet --transparent-network"},
	} {
		w := withClass(t)
		class := &v1alpha1.SandboxClass{ObjectMeta: named("class")}
		for _, flags := range commands {
			code, said := w.run("allow " + flags)
			require.Zero(t, code, said)
			// Each run begins with these objects.
			for _, object := range []client.Object{class, w.runtime} {
				require.NoError(t, w.objects.Get(t.Context(), client.ObjectKeyFromObject(object), object))
			}
			w.others = []client.Object{class}
			for _, c := range w.connections() {
				w.others = append(w.others, &c)
			}
		}
		assert.True(t, class.Spec.TransparentNetwork, commands)
		require.Len(t, w.connections(), 2)
		for _, c := range w.connections() {
			assert.Equal(t, c.Spec.AllPublicHosts, c.Spec.Transparent, commands)
		}
		_, said := w.run("allow --transparent-network")
		assert.Contains(t, said, "Nothing had to be changed")
	}
}
