package upgrade

import (
	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// leavesDataVolume leaves a sandbox that has written to a volume. check reads the file there, and in a new sandbox.
func leavesDataVolume(p actor.Person) (check func()) {
	p.Does("kubectl sandbox init -n $NS --pool 0 --root --volume data:/data:rw --max-gpus 1 --image $1 --apply",
		framework.BusyboxImage)
	claim := p.KeepsAfter("echo stored >/data/file; echo own >file")
	return func() {
		assert.Equal(p.T, "stored\nown", p.RunsIn(claim, "cat /data/file file"))
		assert.Equal(p.T, "stored", p.RunsIn(p.Keeps(), "cat /data/file"))
		p.Does(actor.DeleteClaims)
	}
}

// leavesTransparentNetwork leaves a sandbox with plain TCP. check finds that its name server still asks the proxy,
// and that the host has kept its address.
func leavesTransparentNetwork(p actor.Person) (check func()) {
	p.Does("kubectl sandbox init -n $NS --pool 0 --transparent-network --tcp db.example.com:5432 --image $1 --apply",
		framework.BusyboxImage)
	claim := p.Keeps()
	const addresses = "kubectl get services -n $NS -o jsonpath={..spec.clusterIP}"
	before := p.Does(addresses)
	return func() {
		p.Sees("HostNotAllowed", `kubectl sandbox shell -n $NS $1 -- nslookup other.example.com || true
			kubectl logs -n $NS -l sandbox.omnia/egress-proxy --tail=100 --since=10s`, claim)
		assert.Equal(p.T, "kept", p.RunsIn(claim, "cat file"))
		assert.Equal(p.T, before, p.Does(addresses))
		p.Does(actor.DeleteClaims)
	}
}

// leavesHome leaves the home of a folder. check finds its file in the next run.
func leavesHome(p actor.Person) (check func()) {
	folder := p.T.TempDir()
	const work = `cd "$1"; export HOME="$1.home" XDG_CONFIG_HOME=; kubectl sandbox work -n $NS -- sh -c "$2"`
	p.Does(`echo source >"$1/file"; kubectl sandbox init -n $NS --work --image $2 --apply`, folder, framework.BusyboxImage)
	p.Does(work, folder, "echo remembered >~/history")
	return func() {
		assert.Contains(p.T, p.Does(work, folder, "cat file ~/history"), "source\nremembered")
	}
}
