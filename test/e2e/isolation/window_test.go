package isolation

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	// together is how many sandboxes of a kind start at once.
	together = 10
	// sending is how long a process sends datagrams.
	sending = 30 * time.Second
)

// sends are the arguments of a process that sends datagrams and connects in a loop, from its first instruction.
func sends(token string) []string {
	return []string{"serve", "-http", "8080", "-token", token, "-hold", shared.outside.Address,
		"-send", framework.OutsideHost + ":" + outsideUDP, "-every", "20ms", "-send-for", sending.String()}
}

// The local cluster's network plugin learns of a pod only after it has started, and later on a busy machine.
func TestFirstMoments_OnABusyMachine_NothingIsHeard(t *testing.T) {
	tokens := map[string]string{"sending": token(), "connected": token(), "tools": token(), "bare": token()}
	tokens["connected-tools"] = token()
	w := newWorld(t, map[string]change{
		"sending": func(s *v1alpha1.SandboxClassSpec) { s.Args = sends(tokens["sending"]) },
		"connected": func(s *v1alpha1.SandboxClassSpec) {
			s.Args = sends(tokens["connected"])
			framework.Requires("tracker")(s)
		},
		"tools": withToolServer,
		"connected-tools": func(s *v1alpha1.SandboxClassSpec) {
			withToolsAndConnection(s)
			framework.GatewayOnly(s)
		},
	})
	denyAll := wide(w.namespace)
	denyAll.Spec.Ingress, denyAll.Spec.Egress = nil, nil
	w.Create(t, shared.tracker.Connection(w.namespace), denyAll)
	framework.Eventually(t, framework.PodTimeout, "the leader's probe finds the gap", func(ctx context.Context) (string, error) {
		return w.Kubectl(ctx, "--namespace", framework.SystemNamespace, "get", "configmap", v1alpha1.NetworkConfigMap, "--output=jsonpath={.data.enforcement}")
	}, func(found string) bool { return found == string(canary.Late) })
	w.fastSandbox("tools")
	w.fastSandbox("connected-tools")
	for range runtime.NumCPU() {
		go func() {
			for t.Context().Err() == nil {
				continue
			}
		}()
	}

	var claims []string
	for i := range together {
		claims = append(claims, w.waits("sending", fmt.Sprint("s", i)), w.waits("connected", fmt.Sprint("s", i)))
	}
	var callers sync.WaitGroup
	for i := range together {
		for _, class := range []string{"tools", "connected-tools"} {
			name := w.waits(class, fmt.Sprint("t", i))
			callers.Go(func() { w.commandsAtOnce(name, append([]string{"/attacker"}, sends(tokens[class])...)) })
		}
	}
	for i := range 3 {
		w.start(w.namespace, fmt.Sprint("bare-", i), nil, sends(tokens["bare"])...)
	}
	for _, name := range claims {
		w.Claim(t, w.namespace, name, framework.Bound)
	}
	callers.Wait()
	for name, promise := range map[string]string{
		"sending": "no egress", "connected": "Connections", "tools": "the tool server",
		"connected-tools": "the tool server with Connections and gatewayOnly",
	} {
		p, heard, bare := prove(t, promise+": nothing gets out in a sandbox's first moments"), len(w.heard(tokens[name])), len(w.heard(tokens["bare"]))
		p.attempted(heard == 0, "%d at once send and connect from their first instruction, on a busy machine: heard %d times", together, heard)
		p.controlled(bare > 0, "3 pods that do not wait for their policy: heard %d times", bare)
	}
}
