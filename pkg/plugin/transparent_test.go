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
		spec.TransparentNetwork = new(transparent)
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

func TestTCP_ThatWouldFailEveryAcquire_IsRefused_AndNothingIsWritten(t *testing.T) {
	const transparent = " --transparent-network"
	for command, want := range map[string]string{
		"allow --tcp db.example.com:5432":                       "give --transparent-network",
		"init --tcp db.example.com:5432":                        "give --transparent-network",
		"allow --tcp index.example.com:443" + transparent:       "would bypass Connection index",
		"init --internet --tcp a.example.com:443" + transparent: "would bypass Connection my-agent-internet",
		"allow a.example.com --port 3128" + transparent:         "as plain TCP instead",
		"allow --tcp db.example.com":                            "write a host name and a port",
		"allow --tcp ssh://db.example.com:22":                   "write a host name and a port",
		"allow --tcp db.example.com:65536":                      "from 1 to 65535",
		"allow --tcp git@db.example.com:22":                     "write no address, scheme, user or port",
		"allow --tcp *.example.com:22":                          "cannot be a wildcard",
		"allow --tcp db.example.com:5432 --secret s":            "not to --internet or --tcp",
	} {
		w := withClass(t)
		code, said := w.run(command)
		assert.NotZero(t, code, command)
		assert.Contains(t, said, want, command)
		assert.Len(t, w.connections(), 1, command)
	}
}
