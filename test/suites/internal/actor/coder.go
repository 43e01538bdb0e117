package actor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// Coder is a person in a namespace that enforces the restricted Pod Security Standard.
type Coder struct {
	Person
	Hosts *framework.CodingHosts
}

// NewCoder installs the local overlay, and returns a coder with the plugin, the images and the mock hosts.
func NewCoder(t *testing.T) Coder {
	p := InstallWithPlugin(t, framework.LocalOverlay)
	ctx := t.Context()
	require.NoError(t, p.LoadDebianImage(ctx))
	require.NoError(t, p.LoadBusyboxImage(ctx))
	tracker, closeTracker, err := p.OpenTracker(ctx)
	require.NoError(t, err)
	t.Cleanup(closeTracker)
	hosts, err := tracker.ServeCodingHosts(ctx, t.TempDir())
	require.NoError(t, err)
	return Coder{p, hosts}
}

// In is the same coder in a new namespace.
func (c Coder) In(t *testing.T) Coder { return Coder{c.Person.In(t), c.Hosts} }

// As is a coder who has nothing but these ClusterRoles in the namespace.
func (c Coder) As(name string, roles ...string) Coder {
	return Coder{c.Person.As(name, roles...), c.Hosts}
}

// RunsInParallel runs each subtest in a namespace of its own.
func (c Coder) RunsInParallel(subtests map[string]func(Coder)) {
	for name, subtest := range subtests {
		c.T.Run(name, func(t *testing.T) {
			t.Parallel()
			subtest(c.In(t))
		})
	}
}

func (c Coder) Inits(image, flags string) {
	c.T.Helper()
	c.Does("kubectl sandbox init -n $NS --apply --image $1 "+flags, image)
}
