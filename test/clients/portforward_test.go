package clients

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

// The harness has no pods/portforward, so like gVisor it leaves only the tunnel.
func TestPortForward_WithARuntimeClass_UsesTheTunnel(t *testing.T) {
	t.Parallel()
	ns := harness.NewNamespace(t)
	const startsServer = `
from omnia_sandboxes import Sandbox
sandbox = Sandbox.create("my-agent")
sandbox.commands.run("seq 300000 >numbers; exec python3 -m http.server 3000 --bind 127.0.0.1", background=True)
sandbox.commands.run("until (: </dev/tcp/127.0.0.1/3000) 2>/dev/null; do sleep 0.05; done", timeout=60)`
	const fetches = `
import socket, sys
with socket.create_connection(sys.argv[1].split(":")) as connection:
    connection.sendall(b"GET /numbers HTTP/1.0\r\n\r\n")
    print(connection.makefile().read().split()[-1:])`
	output := ns.Run(`
kubectl get -n $NS sandboxclass my-agent-shell -o json | sed 's/"spec": {/&"runtimeClassName": "gvisor",/' |
	kubectl replace --validate=false -f - >/dev/null
python3 -c "$1"
claim=$(kubectl get -n $NS sandboxclaims -o jsonpath='{.items[0].metadata.name}')
exec 3< <(exec kubectl-sandbox port-forward -n $NS $claim --address 127.0.0.1 :3000 :3001 2>&1)
trap "kill $!" EXIT
read -r _ _ open rest <&3; echo "$rest"
read -r _ _ closed rest <&3
python3 -c "$2" $open
python3 -c "$2" $closed >/dev/null 2>&1 || true
read -r warning <&3; echo "$warning"`, startsServer, fetches)
	assert.Equal(t, "-> 3000\n['300000']\n"+
		"Warning: a connection to port 3001 failed: nothing listens there in the sandbox", output)
}
