package plugin

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestAllow_TransparentNetwork_ConvertsTheClassAndItsConnectionToAllHosts(t *testing.T) {
	for _, commands := range [][]string{
		{"--internet", "--transparent-network"}, {"--transparent-network", "--internet"},
		{"--internet --transparent-network"},
	} {
		w := withClass(t)
		w.lasting = true
		class := &v1alpha1.SandboxClass{ObjectMeta: named("class")}
		for _, flags := range append([]string{"--transparent-network=false"}, commands...) {
			code, said := w.run("allow " + flags)
			require.Zero(t, code, said)
		}
		require.NoError(t, w.objects.Get(t.Context(), client.ObjectKeyFromObject(class), class))
		assert.True(t, class.Spec.HasTransparentNetwork(), commands)
		require.Len(t, w.connections(), 2)
		for _, c := range w.connections() {
			assert.Equal(t, c.Spec.AllPublicHosts, c.Spec.Transparent, commands)
		}
		_, said := w.run("allow --transparent-network")
		assert.Contains(t, said, "Nothing had to be changed")
	}
}

func TestTCP_ThatWouldFailEveryAcquire_IsRefused_AndNothingIsWritten(t *testing.T) {
	const opaque = " --transparent-network=false"
	for command, want := range map[string]string{
		"allow --tcp db.example.com:5432" + opaque:   "give --transparent-network",
		"init --tcp db.example.com:5432" + opaque:    "give --transparent-network",
		"allow --tcp index.example.com:443":          "would bypass Connection index",
		"init --internet --tcp a.example.com:443":    "would bypass Connection my-agent-internet",
		"allow a.example.com --port 3128":            "as plain TCP instead",
		"allow --tcp db.example.com":                 "write a host name and a port",
		"allow --tcp ssh://db.example.com:22":        "write a host name and a port",
		"allow --tcp db.example.com:65536":           "from 1 to 65535",
		"allow --tcp git@db.example.com:22":          "write no address, scheme, user or port",
		"allow --tcp *.example.com:22":               "cannot be a wildcard",
		"allow --tcp db.example.com:5432 --secret s": "not to --internet or --tcp",
	} {
		w := withClass(t)
		code, said := w.run(command)
		assert.NotZero(t, code, command)
		assert.Contains(t, said, want, command)
		assert.Len(t, w.connections(), 1, command)
	}
}
